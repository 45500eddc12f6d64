package model

// This file models the delayed hold of a planned switch (R4): in the step stopping, the leader renews a proxy's lease with
// the open grant of the step before, while it prepares the servers. That grant may arrive at any time within its lease.

var delayedHoldGuards = []string{
	"HoldBeforeStop", // the leader gives no open grant once it may order a stop or count a lease out
	"EarlierStamp",   // the open grant has the stamp of the step before
	"DelayCounted",   // the leader waits for it as for any lease
}

type delayedHoldState struct {
	Holds, Counts, Answered, Fenced bool // of the leader
	Ordered                         bool // some leader has sent an order to stop
	Grant                           bool // an open grant is on its way to the proxy's present process
	Open, SawStop                   bool // of the proxy
}

func (s delayedHoldState) violated() string {
	if s.Fenced && s.Open {
		return "R4: a proxy admits writes after the fence has begun"
	}
	return ""
}

func delayedHoldSteps(without string) steps[delayedHoldState] {
	type state = delayedHoldState
	return func(s state, step func(bool, string, func(*state))) {
		stops := s.Holds || without == "HoldBeforeStop"
		step(!s.Holds && !s.Fenced, "the leader gives an open grant", func(n *state) { n.Grant, n.Counts = true, s.Counts || without != "DelayCounted" })
		step(true, "the hold begins", func(n *state) { n.Holds = true })
		step(stops, "the leader orders a stop", func(n *state) { n.Ordered = true })
		step(stops && (s.Answered || !s.Counts), "the fence begins", func(n *state) { n.Fenced = true })
		step(true, "another keeper leads", func(n *state) { n.Holds, n.Counts, n.Answered = true, true, false })

		step(s.Grant && (!s.SawStop || without == "EarlierStamp"), "the proxy takes the grant", func(n *state) { n.Open = true })
		step(s.Ordered, "the proxy stops", func(n *state) { n.Open, n.SawStop, n.Answered = false, true, true })
		step(true, "the proxy restarts", func(n *state) { n.Open, n.SawStop, n.Grant = false, false, false })
		step(true, "the lease ends", func(n *state) { n.Open, n.Grant, n.Counts = false, false, false })
	}
}
