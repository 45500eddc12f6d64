package sites

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery = 100 * time.Millisecond
	roundTime = time.Minute
)

// duty is one round of a group's background work. It returns the pause before the next.
type duty func(context.Context, *fsm.State, *fsm.HostGroup) (time.Duration, error)

// Lead implements feature.Feature. Each duty has its own loop, so that a silent source or agent delays no other.
func (s *Sites) Lead(ctx context.Context, term uint64) {
	var loops sync.WaitGroup
	tended := map[string]bool{}
	for again := true; again; again = wait.Tick(ctx, 2*lookEvery) {
		for _, g := range s.Env.Store.State().Groups() {
			if g.Site.Role == "" || tended[g.Name] {
				continue
			}
			tended[g.Name] = true
			for what, round := range map[string]duty{
				"calling the other site":                    (&link{Sites: s, term: term, pauses: promotionPauses}).round,
				"promoting this site":                       s.move,
				"giving agents their source":                s.deliver,
				"saving the extra writes":                   s.saveExtra,
				"watching the former source":                s.watchOutside,
				"watching the source's events":              s.watchEvents,
				"recording a divergence":                    s.recordDivergence,
				"following the source's settings and users": s.keepFollowing,
				"returning to the former source":            s.watchReturn,
				"comparing the sites":                       s.watchClients,
			} {
				loops.Go(func() { s.repeat(ctx, g.Name, what, round) })
			}
		}
	}
	loops.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.groups)
}

// repeat runs a duty until ctx ends, and logs the first failure of each series.
func (s *Sites) repeat(ctx context.Context, group, what string, round duty) {
	logged := false
	for pause := time.Duration(0); wait.Sleep(ctx, pause) && ctx.Err() == nil; {
		state := s.Env.Store.State()
		g := state.Group(group)
		if g == nil || g.Removed {
			pause = time.Second
			continue
		}
		if g.IsFrozen() && fsm.Suspended(state) { // a refused call would count as the first after an outage (R50)
			pause = lookEvery
			continue
		}
		var err error
		bounded, cancel := context.WithTimeout(ctx, roundTime)
		pause, err = round(bounded, state, g)
		cancel()
		switch {
		case err == nil:
			logged = false
		case !logged && ctx.Err() == nil && !has(err, api.NotReady):
			logged = true
			s.Env.Log.Warn(what+" has failed, and is tried again", "group", group, "error", err)
		}
	}
}
