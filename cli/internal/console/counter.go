package console

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// countEvery is the pause between two counts while somebody looks, and countIdle the pause otherwise.
	countEvery = 2 * time.Second
	countIdle  = 15 * time.Second
	// attention is how long after a request somebody is taken to look.
	attention = time.Minute
)

// demand knows whether somebody looks at the result of a loop.
type demand struct {
	wakeup
	now   func() time.Time
	mu    sync.Mutex
	asked time.Time
}

// show notes a request. The first one after a pause wakes the loop.
func (i *demand) show() {
	if !i.shown() {
		defer i.signal()
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.asked = i.now()
}

func (i *demand) shown() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return !i.asked.IsZero() && since(i.now(), i.asked) < attention
}

// count is one reading of the proxies' statements.
type count struct {
	at      time.Time
	total   Digests
	recent  *Digests // nil for the first reading
	window  time.Duration
	byGroup map[string]api.QueryFigures // of recent; nil: no proxy has a recent count
	err     error
}

// counter reads the proxies' counts of statements, for the groups' current rates and the page of queries.
type counter struct {
	cfg      Config
	observer *observer
	demand   demand

	mu   sync.Mutex
	last count
}

func newCounter(cfg Config, o *observer) *counter {
	return &counter{cfg: cfg, observer: o, demand: demand{wakeup: newWakeup(), now: cfg.Now}}
}

func (c *counter) run(ctx context.Context) {
	var previous time.Time
	for {
		if !c.observer.snapshot().led {
			if !wait.Sleep(ctx, viewGap) {
				return
			}
			continue
		}
		previous = c.read(ctx, previous)
		if !wait.Sleep(ctx, countEvery) || !c.demand.shown() && !c.demand.sleep(ctx, countIdle-countEvery) {
			return
		}
	}
}

// read takes one reading, and returns the time of the last one that worked.
func (c *counter) read(ctx context.Context, previous time.Time) time.Time {
	ctx, cancel := context.WithTimeout(ctx, 2*c.cfg.Timeout)
	defer cancel()
	n := count{at: c.cfg.Now()}
	n.total, n.recent, n.err = c.cfg.Source.Count(ctx)
	if n.window = n.at.Sub(previous); n.err == nil && n.recent != nil && n.recent.Proxies > 0 && n.window > 0 {
		n.byGroup = map[string]api.QueryFigures{}
		for _, d := range n.recent.List {
			sum := n.byGroup[d.HostGroup]
			sum.Calls, sum.Errors = sum.Calls+d.Calls, sum.Errors+d.Errors
			n.byGroup[d.HostGroup] = sum
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = n
	if n.err != nil {
		return previous
	}
	return n.at
}

// latest returns the newest reading. An old one is an error.
func (c *counter) latest() count {
	c.demand.show()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last.at.IsZero() || since(c.cfg.Now(), c.last.at) > 2*countIdle {
		return count{err: api.Errorf(api.NotReady, "the console has no current count from the proxies")}
	}
	return c.last
}

// rate is a group's statements a second, or nil if that is unknown.
func (n *count) rate(group string) *float64 {
	if n.byGroup == nil {
		return nil
	}
	return new(float64(n.byGroup[group].Calls) / n.window.Seconds())
}
