package feed

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// askGap is the least time between two heartbeats that a group's readers ask for.
const askGap = 100 * time.Millisecond

// source is the primary, with the history that it has. The keepers' era also ends when that primary opens after a loss.
type source struct {
	primary gate.Primary
	era     string
}

// view is what a grant says to readers.
type view struct {
	source
	open     bool // false during a change of the primary, a rewind or the check of a restarted primary
	standby  bool
	replicas []api.Datasource
	members  []api.Datasource
	asked    lease.Instant // when the heartbeat was sent
}

// Group holds what a host group's readers share. The zero value is ready for use, by any goroutine.
type Group struct {
	offsets offsets

	mu      sync.Mutex
	view    view
	ask     func()
	lastAsk time.Time
	changed chan struct{} // closed by the next grant; nil: nobody waits
}

// Follow takes the grant that answers a heartbeat sent at asked. ask triggers another heartbeat, and must not block.
func (g *Group) Follow(primary gate.Primary, grant api.Grant, asked lease.Instant, ask func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view, g.ask = view{source: source{primary, grant.Confirmed.Era}, standby: !grant.Site.Writes(), members: grant.Members, asked: asked}, ask
	g.view.primary.Index = 0 // reordering the configuration changes no source
	if grant.Feed != nil {
		g.view.open, g.view.replicas = (grant.Open || grant.Feed.WhileHeld) && !grant.HoldReads, grant.Feed.Servers
	}
	if g.changed != nil {
		close(g.changed)
		g.changed = nil
	}
}

func (g *Group) latest() view {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.view
}

// openAfter returns the first view of an open group that the keepers gave after a moment.
func (g *Group) openAfter(ctx context.Context, moment lease.Instant) (view, error) {
	for {
		g.mu.Lock()
		if g.changed == nil {
			g.changed = make(chan struct{})
		}
		v, ask, changed := g.view, g.ask, g.changed
		fresh := v.open && v.asked > moment
		asks := v.open && !fresh && time.Since(g.lastAsk) >= askGap
		if asks {
			g.lastAsk = time.Now()
		}
		next := g.lastAsk.Add(askGap)
		g.mu.Unlock()
		if fresh {
			return v, nil
		}
		if asks {
			ask()
		}
		var due <-chan time.Time
		if v.open {
			due = time.After(time.Until(next))
		}
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
			return view{}, context.Cause(ctx)
		}
	}
}
