package model

// This file models the tries of a drain (R35): two leaders, the second of which may be an older keeper, and two proxies that
// may restart or lose their leases. An order may arrive at any time after it was sent, and more than once.

var tryGuards = []string{
	"TryIsNew",     // a proxy lets writes through only under a try above every order to stop
	"StopsAgain",   // the fence needs every proxy's answer to the latest try
	"StopEndsTry",  // an order to stop ends the passage, before the proxy looks at what is in flight
	"TermLeadsTry", // a new leader's first try is above all tries of its predecessor
	"NoTryIsLast",  // after an order to stop without a try, the proxy lets nothing through
	"TryNeedsLease",
	"BeforeFence", // the leader lets nothing through once it has proposed the fence
	"TriesBounded",
}

const (
	modelTries = 2
	noTry      = 255 // of an older keeper's order
)

type tryProxy struct {
	Stopped, Let      uint8 // the highest tries, as in rank
	Passing, InFlight bool
	Leaseless         bool // for good: the grants of a held group revive no lease
}

// tryLeader is what one leader has sent, and which answers it has.
type tryLeader struct {
	Try      uint8 // it has sent LetWritesThrough for the tries from 1 to Try, and StopWriting for those below Try
	Stopping bool  // it has sent StopWriting for Try too
	Answered bits
}

type tryState struct {
	Leaders   [2]tryLeader
	Leader    uint8 // which one leads
	Older     bool  // the second knows no tries
	Proxies   [maxProxies]tryProxy
	Restarted bool
	Fenced    bool
}

func (s tryState) violated() string {
	for _, p := range s.Proxies {
		if s.Fenced && p.InFlight {
			return "R35: a write is in flight to the old primary after the fence has begun"
		}
	}
	if s.Leaders[s.Leader].Try > modelTries {
		return "R35: the leader tries without end, and the switch neither completes nor rolls back"
	}
	return ""
}

type tryStep = func(bool, string, func(*tryState))

func trySteps(without string) steps[tryState] {
	return func(s tryState, step tryStep) {
		s.lead(without, step)
		for p := range uint8(maxProxies) {
			s.serve(p, without, step)
			s.deliver(p, 0, without, step)
			if s.Leader == 1 {
				s.deliver(p, 1, without, step)
			}
		}
	}
}

// lead offers the leader's steps. A deposed leader's fence is refused (R7), and its late orders are in deliver.
func (s tryState) lead(without string, step tryStep) {
	l := s.Leaders[s.Leader]
	for _, older := range []bool{false, true} {
		step(s.Leader == 0 && !s.Fenced, "another keeper leads", func(n *tryState) { n.Leader, n.Older, n.Leaders[0].Answered = 1, older, 0 })
	}
	step(!l.Stopping && !s.Fenced, "the leader orders a stop", func(n *tryState) { n.Leaders[s.Leader].Stopping = true })
	more := l.Try < modelTries || without == "TriesBounded"
	step(more && !s.Older && (!s.Fenced || without == "BeforeFence"), "the leader begins a try", func(n *tryState) {
		n.Leaders[s.Leader] = tryLeader{Try: l.Try + 1}
		if without == "StopsAgain" {
			n.Leaders[s.Leader].Answered = l.Answered
		}
	})
	stopped := l.Stopping
	for p := range uint8(maxProxies) {
		stopped = stopped && (l.Answered.has(p) || s.Proxies[p].Leaseless)
	}
	step(stopped && !s.Fenced, "the fence begins", func(n *tryState) { n.Fenced = true })
}

// serve offers a proxy's writes and faults.
func (s tryState) serve(p uint8, without string, step tryStep) {
	x := s.Proxies[p]
	step(x.Passing && (!x.Leaseless || without == "TryNeedsLease"), "a held write passes", func(n *tryState) { n.Proxies[p].InFlight = true })
	step(x.InFlight, "the write ends", func(n *tryState) { n.Proxies[p].InFlight = false })
	step(!x.Leaseless && p == 0, "the lease ends", func(n *tryState) { n.Proxies[p].Leaseless, n.Proxies[p].InFlight = true, false })
	step(!s.Restarted && p == 0, "the proxy restarts", func(n *tryState) { n.Restarted, n.Proxies[p] = true, tryProxy{Leaseless: true} })
}

// deliver offers every order that a leader has sent to a proxy.
func (s tryState) deliver(p, leader uint8, without string, step tryStep) {
	l, x := s.Leaders[leader], s.Proxies[p]
	for try := range l.Try + 1 {
		rank := leader*(modelTries+2) + try
		if without == "TermLeadsTry" {
			rank = try
		}
		fresh := rank > x.Stopped || without == "TryIsNew"
		step(try > 0 && fresh && rank > x.Let, "a proxy lets writes through", func(n *tryState) { n.Proxies[p].Let, n.Proxies[p].Passing = rank, true })
		if leader == 1 && s.Older {
			rank = noTry
			if without == "NoTryIsLast" {
				rank = 0
			}
		}
		step(try < l.Try || l.Stopping, "a proxy stops", func(n *tryState) {
			n.Proxies[p].Stopped, n.Proxies[p].Passing = max(x.Stopped, rank), x.Passing && without == "StopEndsTry"
			if !x.InFlight && try == l.Try && leader == s.Leader {
				n.Leaders[leader].Answered = l.Answered.with(p)
			}
		})
	}
}
