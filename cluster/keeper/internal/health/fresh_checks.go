package health

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// checksPatience bounds a view's wait for checks that have rested. A heartbeat wakes a daemon, and the next has its results.
	checksPatience = 1500 * time.Millisecond
	checksLook     = 20 * time.Millisecond
)

// awaitChecks has the daemons repeat the readiness checks that have rested, so that a view is as fresh as without the rest.
func (r *Reporter) awaitChecks(ctx context.Context) {
	if !r.leading() || r.Attention == nil {
		return
	}
	r.Attention.Pay()
	ctx, cancel := context.WithTimeout(ctx, checksPatience)
	defer cancel()
	for r.checksRested(r.Env.Store.State()) && wait.Sleep(ctx, checksLook) {
	}
}

// checksRested is false during a switch, which pauses the checks.
func (r *Reporter) checksRested(state *fsm.State) bool {
	rested := r.Rehearsal.Rested()
	for _, g := range state.Groups() {
		if g.OpenSwitch != "" {
			return false
		}
		for _, address := range g.Datasources {
			beat := r.Presence.Agent(address)
			rested = rested || beat.Fresh() && beat.Rehearsal != nil && beat.Rehearsal.Rested
		}
	}
	return rested || slices.ContainsFunc(state.AllProxies(""), func(p *fsm.Proxy) bool {
		beat := r.Presence.Proxy(p)
		return beat.Fresh() && beat.Rehearsal != nil && beat.Rehearsal.Rested
	})
}

// needsChecks reports whether the findings are a reason for the checks' full rate: one is critical, or they have changed.
func needsChecks(before, now []api.Finding) bool {
	same := func(a, b api.Finding) bool { return a.Kind == b.Kind && a.Subject == b.Subject }
	critical := func(f api.Finding) bool { return f.Severity == api.SeverityCritical }
	return slices.ContainsFunc(now, critical) || !slices.EqualFunc(before, now, same)
}
