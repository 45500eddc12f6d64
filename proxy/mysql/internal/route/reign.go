package route

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/lease"
)

// primaryPause is how long nobody asks a primary that has not answered.
const primaryPause = 250 * time.Millisecond

var (
	errNoLease  = errors.New("the proxy had no lease when the primary answered")
	errReadOnly = errors.New("the primary is read-only")
)

// reign holds all that is known under one primary and generation. No position outlives it, because the same GTID number
// can name another transaction after a failover or a rewind.
type reign struct {
	router  *Router
	primary gate.Primary
	ctx     context.Context
	cancel  context.CancelFunc

	source   line
	newest   atomic.Pointer[sample] // of the primary
	pause    atomic.Int64           // a lease.Instant: no question before it
	replicas sync.Map               // *replica by identity

	mu     sync.Mutex
	trails map[time.Duration][]*sample // for each bound on staleness, the primary's samples within it, oldest first
}

func newReign(r *Router, primary gate.Primary) *reign {
	g := &reign{router: r, primary: primary, trails: map[time.Duration][]*sample{}}
	g.ctx, g.cancel = context.WithCancel(r.cfg.Context)
	g.source = line{reign: g, address: primary.Address, primary: true, answered: g.answered}
	return g
}

// leased reports whether the proxy may write to this primary now. No switch commits meanwhile, so no other server has
// acknowledged a write.
func (g *reign) leased() bool {
	until := g.router.cfg.Gate.Until() // first: a later lease may be another primary's
	now, open, _ := g.router.cfg.Gate.Current()
	return open && now.Same(g.primary) && lease.Now() < until && !g.router.cfg.Gate.ReadsHeld()
}

// answered lets the primary's answer count only under a lease.
func (g *reign) answered(q *question) {
	g.router.questions.Add(1)
	switch {
	case !g.leased():
		q.err = errNoLease
		return
	case q.err == nil && q.sample.readOnly: // it may have been restarted with less than it had
		q.err = errReadOnly
	}
	if q.err != nil {
		g.router.cfg.Log.Debug("reads go to the primary, whose position is unknown", "address", g.primary.Address, "error", q.err)
		g.pause.Store(int64(lease.Now().Add(primaryPause)))
		return
	}
	g.newest.Store(q.sample)
}

func (g *reign) paused() bool { return lease.Now() < lease.Instant(g.pause.Load()) }

// ask returns a position that the primary has after this call.
func (g *reign) ask(owned bool) (*sample, Reason) {
	changed := g.router.cfg.Gate.Changed() // a dead host does not answer, and must not delay the move to its successor
	switch {
	case !g.leased():
		return nil, NoLease
	case g.paused():
		return nil, Doubt
	}
	q := g.source.join(nil, owned)
	select {
	case <-q.done:
	case <-changed:
		return nil, NoLease
	}
	switch {
	case errors.Is(q.err, errNoLease):
		return nil, NoLease
	case q.err != nil:
		return nil, Doubt
	}
	return q.sample, None
}

// target returns the oldest position of the primary that satisfies a read.
func (g *reign) target(need Need) (*sample, Reason) {
	if need.Staleness == 0 {
		return g.ask(false)
	}
	now, newest := lease.Now(), g.newest.Load()
	oldest := now.Add(-need.Staleness)
	floor := max(oldest, need.Since)
	if newest == nil || newest.sent < floor {
		var why Reason
		if newest, why = g.ask(false); why != None {
			return nil, why
		}
	} else if now.Sub(newest.sent) > need.Staleness/4 && !g.paused() {
		g.source.join(nil, false) // for later reads
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	trail := slices.DeleteFunc(g.trails[need.Staleness], func(s *sample) bool { return s.sent < oldest })
	if len(trail) == 0 || newest.sent.Sub(trail[len(trail)-1].sent) >= need.Staleness/8 {
		trail = append(trail, newest)
	}
	g.trails[need.Staleness] = trail
	if i := slices.IndexFunc(trail, func(s *sample) bool { return s.sent >= floor }); i >= 0 {
		return trail[i], None
	}
	return newest, None
}

// rest closes the connections that have carried no question for d.
func (g *reign) rest(d time.Duration) {
	g.source.rest(d)
	g.replicas.Range(func(_, p any) bool {
		p.(*replica).line.rest(d)
		return true
	})
}

func (g *reign) end() {
	g.rest(0)
	g.cancel()
}
