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

// generation holds all that is known under one primary and generation. No position outlives it, because the same GTID number
// can name another transaction after a failover or a rewind.
type generation struct {
	router  *Router
	primary gate.Primary
	ctx     context.Context
	cancel  context.CancelFunc

	source   poller
	newest   atomic.Pointer[sample] // of the primary
	pause    atomic.Int64           // a lease.Instant: no question before it
	replicas sync.Map               // *replica by identity

	mu     sync.Mutex
	recent map[time.Duration][]*sample // for each bound on staleness, the primary's samples within it, oldest first
}

func newGeneration(r *Router, primary gate.Primary) *generation {
	g := &generation{router: r, primary: primary, recent: map[time.Duration][]*sample{}}
	g.ctx, g.cancel = context.WithCancel(r.cfg.Context)
	g.source = poller{generation: g, address: primary.Address, primary: true, answered: g.answered}
	return g
}

// leased reports whether the proxy may write to this primary now. No switch commits meanwhile, so no other server has
// acknowledged a write.
func (g *generation) leased() bool {
	until := g.router.cfg.Gate.Until() // first: a later lease may be another primary's
	now, open, _ := g.router.cfg.Gate.Current()
	return open && now.Same(g.primary) && lease.Now() < until && !g.router.cfg.Gate.ReadsHeld()
}

// answered lets the primary's answer count only under a lease.
func (g *generation) answered(q *question) {
	g.router.questions.Add(1)
	switch {
	case !g.leased():
		q.err = errNoLease
		return
	case q.err == nil && q.sample.readOnly && !g.router.cfg.Standby(): // it may have been restarted with less than it had
		q.err = errReadOnly
	}
	if q.err != nil {
		g.router.cfg.Log.Debug("reads go to the primary, whose position is unknown", "address", g.primary.Address, "error", q.err)
		g.pause.Store(int64(lease.Now().Add(primaryPause)))
		return
	}
	g.newest.Store(q.sample)
}

func (g *generation) paused() bool { return lease.Now() < lease.Instant(g.pause.Load()) }

// ask returns a position that the primary has after this call.
func (g *generation) ask(owned bool) (*sample, Reason) {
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
func (g *generation) target(need Need) (*sample, Reason) {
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
	samples := slices.DeleteFunc(g.recent[need.Staleness], func(s *sample) bool { return s.sent < oldest })
	if len(samples) == 0 || newest.sent.Sub(samples[len(samples)-1].sent) >= need.Staleness/8 {
		samples = append(samples, newest)
	}
	g.recent[need.Staleness] = samples
	if i := slices.IndexFunc(samples, func(s *sample) bool { return s.sent >= floor }); i >= 0 {
		return samples[i], None
	}
	return newest, None
}

// closeIdle closes the connections that have carried no question for d.
func (g *generation) closeIdle(d time.Duration) {
	g.source.closeIdle(d)
	g.replicas.Range(func(_, p any) bool {
		p.(*replica).poller.closeIdle(d)
		return true
	})
}

func (g *generation) end() {
	g.closeIdle(0)
	g.cancel()
}
