package proxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Peers calls the agents. It is a transport.Client with this proxy's Hello and lend token.
type Peers interface {
	CallAt(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

// Lenders reaches the agents, and knows whose agent must answer at each address.
type Lenders interface {
	To(api.Peer) rpc.Sender
	// Try logs in over a new connection.
	Try(context.Context, api.Peer) error
}

// BorrowFrom sets the client for the agents. Call it before Run.
func (p *Proxy) BorrowFrom(lenders Lenders) { p.peers = lenders }

// Reach is BorrowFrom for a client that knows only addresses.
func (p *Proxy) Reach(peers Peers) { p.BorrowFrom(byAddress{peers}) }

type byAddress struct{ Peers }

// To implements Lenders.
func (b byAddress) To(peer api.Peer) rpc.Sender { return rpc.To(b.CallAt, peer.Listen) }

// Try implements Lenders.
func (b byAddress) Try(ctx context.Context, peer api.Peer) error {
	client, able := b.Peers.(interface {
		Try(ctx context.Context, address string) (api.HelloAnswer, error)
	})
	if !able {
		return errors.New("the proxy's client for agents cannot try a login")
	}
	_, err := client.Try(ctx, peer.Listen)
	return err
}

// borrowLook is how often the proxy checks whether to borrow a lease, once the keepers are silent.
const borrowLook = 50 * time.Millisecond

// borrowed is a host group's state of borrowing leases from agents.
type borrowed struct {
	busy  bool          // a request is in flight
	next  lease.Instant // earliest time of the next request
	turn  int           // the next agent to ask, counted from the primary's
	since time.Time     // start of writing on lent leases; zero: not borrowing
	told  bool          // a failed request was logged during this outage
}

// borrow asks the primaries' agents for leases while no keeper answers (R18e),
// until ctx ends.
func (p *Proxy) borrow(ctx context.Context) {
	var asking sync.WaitGroup
	defer asking.Wait()
	for ctx.Err() == nil {
		times := p.times()
		for _, g := range p.live.Load().groups {
			if peer, due := g.borrows(times, p.Silence(), lease.Now()); due {
				asking.Go(func() { p.borrowOnce(ctx, g, peer, times) })
			}
		}
		wait.Sleep(ctx, max(times.Silence()-p.Silence(), borrowLook))
	}
}

// times returns the keepers' lease times. Borrowing uses them only for pacing.
func (p *Proxy) times() lease.Times {
	if ms := p.leaseMS.Load(); ms >= lease.Shortest.Milliseconds() && ms <= lease.Longest.Milliseconds() {
		return lease.For(time.Duration(ms) * time.Millisecond)
	}
	return lease.For(lease.Default)
}

// borrows returns the agent to ask: first the primary's, then the others in turn. No request is due
// while a keeper answers, enough lease remains, or a request is in flight.
func (g *group) borrows(times lease.Times, silence time.Duration, now lease.Instant) (peer api.Peer, due bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	b := &g.borrowed
	if silence < times.Silence() {
		b.told = false
		return peer, false
	}
	left := g.gate.Until().Sub(now)
	if left <= 0 {
		g.returned("the lease is over, and nobody lends another")
	}
	if g.state.Peers == "" || b.busy || now < b.next || left >= times.Lease-times.Silence() {
		return peer, false
	}
	peers := api.SplitPeers(g.state.Peers)
	first := slices.IndexFunc(peers, func(p api.Peer) bool { return p.Address == g.state.Current.Address })
	i := (max(first, 0) + b.turn) % len(peers)
	b.busy = true
	return peers[i], true
}

// borrowOnce asks one agent. The lease counts from the sending of the request.
func (p *Proxy) borrowOnce(ctx context.Context, g *group, peer api.Peer, times lease.Times) {
	s := p.stand()
	sent := lease.Now()
	err := p.askLender(ctx, g, peer, s.life, sent, times)
	g.mu.Lock()
	defer g.mu.Unlock()
	b := &g.borrowed
	b.busy, b.next = false, sent.Add(times.Again/2)
	if err == nil {
		b.turn = 0
		return
	}
	// No switch commits while a lent lease lasts, so no other agent can lend. Asking them would use up the lease.
	if b.since.IsZero() {
		b.turn++
	}
	if !b.told && ctx.Err() == nil {
		b.told = true
		g.log.Warn("no keeper answers, and no lease is lent", "group", g.name, "agent", peer.Address, "reason", err)
	}
}

func (p *Proxy) askLender(ctx context.Context, g *group, peer api.Peer, life uint64, sent lease.Instant, times lease.Times) error {
	if p.peers == nil {
		return errNoLendToken
	}
	ctx, cancel := context.WithTimeout(ctx, times.Round+g.loginTime(peer.Address))
	defer cancel()
	body := api.BorrowLeaseRequest{HostGroup: g.name, Stamp: g.snapshot().Stamp}
	var answer api.BorrowLeaseAnswer
	if err := rpc.Call(ctx, p.peers.To(peer), api.BorrowLease, nil, body, &answer); err != nil {
		return err
	}
	if answer.Grant.HostGroup != g.name || answer.Grant.Primary.Address != peer.Address || !answer.Grant.Open {
		return fmt.Errorf("%s: the agent of %s lends %q of host group %q, open %v", api.BorrowLease, peer.Address, answer.Grant.Primary.Address, answer.Grant.HostGroup, answer.Grant.Open)
	}
	until := leaseUntil(sent, api.HeartbeatAnswer{LeaseMS: answer.LeaseMS})
	return g.lent(answer.Grant, until, func() bool {
		now := p.stand()
		return now.life == life && !now.leaving && now.status != api.StatusUnreg
	})
}

// lent accepts a lent lease and opens the group from the same grant (R18e). The lender's stamp must
// not be below the highest seen (R8). The proxy need not be on the keepers' list, because no switch
// commits before the lease ends. in reports whether the proxy has stayed in service since the
// request.
func (g *group) lent(grant api.Grant, until lease.Instant, in func() bool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case grant.Stamp.Compare(g.state.Stamp) < 0: // R18e
		return api.Errorf(api.StaleGeneration, "host group %s has seen fencing token %s, the lender %s", g.name, g.state.Stamp, grant.Stamp)
	case !in():
		return api.Errorf(api.NotReady, "this proxy was taken out of service while it asked")
	case !slices.Contains(g.write, grant.Primary.Address):
		return api.Errorf(api.IdentityMismatch, "host group %s: the lender is %q, which is not in the configuration that runs here", g.name, grant.Primary.Address)
	case until <= lease.Now():
		return api.Errorf(api.NoFailsafe, "host group %s: the answer came when the lent lease was over", g.name)
	}
	next := g.state
	next.Stamp, next.Site, next.Rewound = grant.Stamp, g.takeRole(grant.Site), g.leaveHistory(grant)
	next.Current = g.targetOf(grant)
	if err := g.move(next); err != nil {
		return err
	}
	g.gate.HoldReads(false)
	if g.borrowed.since.IsZero() {
		g.borrowed.since = time.Now()
		g.log.Warn("failsafe: no keeper answers, writing with leases that the primary's agent lends", "group", g.name, "datasource", grant.Primary.Address, "stamp", grant.Stamp)
	}
	return g.open(until)
}

// returned records the end of borrowing. The caller holds g.mu.
func (g *group) returned(why string) {
	if since := g.borrowed.since; !since.IsZero() {
		g.borrowed.since = time.Time{}
		g.log.Warn("failsafe: no lent leases any more", "group", g.name, "reason", why, "held", time.Since(since).Round(time.Millisecond))
	}
}

// lentSince returns when the group began to write on lent leases, or zero if it is not borrowing.
func (g *group) lentSince() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.borrowed.since
}

// keepPeers stores the lenders' addresses, so that a start without keepers can borrow. A disk error
// is only logged, and does not cost the lease. The caller holds g.mu.
func (g *group) keepPeers(grant api.Grant) {
	peers := ""
	if grant.Failsafe {
		peers = api.JoinPeers(grant.Peers)
	}
	if peers == g.state.Peers {
		return
	}
	next := g.state
	next.Peers = peers
	if err := g.keep(next); err != nil {
		g.state.Peers = peers
		g.log.Warn("cannot store the addresses of the agents that lend leases", "group", g.name, "error", err)
	}
}
