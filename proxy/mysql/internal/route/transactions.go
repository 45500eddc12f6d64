package route

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// announcement is the time for a report of InUse to reach a server's agent. Until then the agent would restart its server without
// a wait, as a rolling restart does with the old primary.
const announcement = 3 * time.Second

// Pick draws the replica for a transaction, which must call Refresh before it reads.
func (r *Router) Pick(list *List) (Choice, Reason) {
	g := r.current()
	if why := g.admits(list); why != None {
		return Choice{}, why
	}
	found, missing := g.candidates(make([]candidate, 0, 8), list, Need{})
	r.transacts.Store(true)
	found = slices.DeleteFunc(found, func(c candidate) bool {
		at, was := r.released.Load(c.address)
		return was && lease.Since(at.(lease.Instant)) < announcement
	})
	if len(found) == 0 {
		return Choice{}, missing
	}
	c := Choice{replica: draw(found)}
	if c.DefaultsSince() == 0 {
		why := c.Refresh(list, 0)
		return c, why
	}
	return c, None
}

// Refresh returns None once the replica has all that the primary has now. opened is that of the connection, as in Admit.
func (c *Choice) Refresh(list *List, opened lease.Instant) Reason {
	g := c.replica.generation
	if why := g.admits(list); why != None {
		return why
	}
	want, why := g.ask(false)
	switch {
	case why != None:
		return why
	case want.serverID != list.PrimaryID: // R24
		return Doubt
	}
	c.want = want
	return c.replica.reach(want.position, opened)
}

// Quiet reports whether the primary has logged nothing since Refresh.
func (c Choice) Quiet() bool {
	now, why := c.replica.generation.ask(true)
	return why == None && now.text == c.want.text
}

// Listed reports whether the replica is still a fit read server. list may be nil.
func (c Choice) Listed(list *List) bool {
	return list != nil && slices.ContainsFunc(list.Servers, func(s api.ReadServer) bool {
		return identity{s.Address, s.ServerID} == c.replica.identity && s.Unfit == "" && s.Weight > 0
	})
}

// Transactions is the count of the transactions that use a replica now. The replica's restart waits for them.
func (r *Router) Transactions(address string) *atomic.Int64 {
	n, ok := r.transactions.Load(address)
	if !ok {
		n, _ = r.transactions.LoadOrStore(address, new(atomic.Int64))
	}
	return n.(*atomic.Int64)
}
