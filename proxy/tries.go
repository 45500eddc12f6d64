package proxy

import (
	"context"
	"math"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// tries tracks one switch's attempts to drain (R35). When a drain stalls, the keeper lets the held writes through and stops them
// again. Each attempt has a number, so that a delayed LetWritesThrough cannot undo a later order to stop.
// It is not stored: a proxy that starts during a switch has no lease, and lets
// nothing through.
type tries struct {
	stamp   api.Stamp
	stopped api.DrainTry // the highest try in an order to stop
	let     api.DrainTry // the highest try that has let writes through
	passing bool         // writes were let through, and no order to stop has followed

	term  uint64        // the Raft term of the leader that drains
	began lease.Instant // when that leader's first order arrived
}

// lastTry stands for an order to stop that names no try. Its keeper relies on writes staying stopped, so it ranks above every try.
var lastTry = api.DrainTry{Term: math.MaxUint64, Number: math.MaxInt}

// enter notes an order, and returns when its leader began to drain.
func (t *tries) enter(stamp api.Stamp, try api.DrainTry) lease.Instant {
	if t.stamp != stamp {
		*t = tries{stamp: stamp}
	}
	if try.Term == 0 {
		return lease.Now()
	}
	if try.Term > t.term {
		t.term, t.began = try.Term, lease.Now()
	}
	return t.began
}

// stop is enter for an order to stop. Even a late one is obeyed, because holding is always safe.
func (t *tries) stop(stamp api.Stamp, try api.DrainTry) lease.Instant {
	began := t.enter(stamp, try)
	if try.Term == 0 {
		try = lastTry
	}
	if try.Compare(t.stopped) > 0 {
		t.stopped = try
	}
	t.passing = false
	return began
}

var passages = map[string]gate.Passage{api.LetSingles: gate.PassSingles, api.LetNewcomers: gate.PassNewcomers, api.LetEverything: gate.PassEverything}

// letWritesThrough serves LetWritesThrough.
func (p *Proxy) letWritesThrough(ctx context.Context, req *wire.Request, body api.LetWritesThroughRequest) (any, error) {
	g, stamp, err := p.orderFor(req, body.HostGroup)
	if err != nil {
		return nil, err
	}
	if passages[body.Let] == gate.PassNothing || body.ForMS <= 0 || body.Try.Term == 0 {
		return nil, api.Errorf(api.BadRequest, "%s needs a term, a time above 0, and %s, %s or %s", req.Name, api.LetSingles, api.LetNewcomers, api.LetEverything)
	}
	if p.failing(g) {
		return nil, api.Errorf(api.NotReady, "host group %s stays held: its primary fails this proxy's probes", g.name)
	}
	limits, err := g.beginPassage(stamp, body)
	if err != nil {
		return nil, err
	}
	return nil, g.drain(ctx, limits, func(ctx context.Context) error {
		if err := g.gate.AwaitPassage(ctx); ctx.Err() != nil {
			return err
		}
		return nil // also if the passage was cut short: the next order to stop finds out what is left
	})
}

// beginPassage lets held statements through, unless a keeper may already count on this proxy having stopped.
func (g *group) beginPassage(stamp api.Stamp, req api.LetWritesThroughRequest) (drainLimits, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.admitStopping(stamp, req.Index, req.Primary); err != nil { // R35: never after the proxy has heard of the fence
		return drainLimits{}, err
	}
	began := g.tries.enter(stamp, req.Try)
	// R35: only under a try above every order to stop, and once.
	if req.Try.Compare(g.tries.stopped) <= 0 || req.Try.Compare(g.tries.let) <= 0 {
		return drainLimits{}, api.Errorf(api.StaleGeneration, "host group %s is past try %d of term %d in fencing token %s", g.name, req.Try.Number, req.Try.Term, stamp)
	}
	g.gate.ExpectFence(true)
	g.gate.Hold()
	g.tries.let, g.tries.passing = req.Try, false
	if !g.serving.Load() || lease.Until(g.gate.Until()) <= wayBack {
		return drainLimits{}, api.Errorf(api.NotReady, "host group %s stays held: this proxy is not on the keepers' list, or its lease ends soon", g.name)
	}
	n, err := g.gate.LetThrough(passages[req.Let])
	if err != nil {
		return drainLimits{}, api.Errorf(api.NotReady, "%v", err)
	}
	g.tries.passing = true
	g.log.Info("the drain stands still: letting held writes through", "group", g.name, "stamp", stamp, "try", req.Try.Number, "let", req.Let, "held", n)
	return drainLimits{began: began, timeout: g.drainTimeout, most: orderedTime(req.ForMS), closeLocks: req.CloseLockHolders}, nil
}

// orderedTime converts an order's milliseconds, which may be anything.
func orderedTime(ms int64) time.Duration {
	return time.Duration(min(max(ms, 0), time.Hour.Milliseconds())) * time.Millisecond
}
