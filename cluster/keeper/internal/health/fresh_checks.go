package health

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// checksPatience bounds a view's wait for checks that have rested. A heartbeat wakes a daemon, and the next has its results.
	checksPatience = 3 * time.Second
	checksLook     = 20 * time.Millisecond
)

// awaitChecks has the daemons repeat the readiness checks that have rested, so that a view is as fresh as without the rest.
// It returns a finding for each daemon that has not finished in time.
func (r *Reporter) awaitChecks(ctx context.Context) []api.Finding {
	if !r.leading() || r.Attention == nil {
		return nil
	}
	r.Attention.Pay()
	patience := checksPatience
	if deadline, has := ctx.Deadline(); has {
		patience = min(patience, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if late := r.restedChecks(r.Env.Store.State()); len(late) == 0 || !wait.Sleep(ctx, checksLook) {
			return late
		}
	}
}

// restedChecks names the daemons whose results are from their rest. It names none during a switch, which pauses the checks.
func (r *Reporter) restedChecks(state *fsm.State) (list []api.Finding) {
	add := func(subject, who string) {
		list = append(list, finding.RehearsalUnknown.About(subject, "%s is still repeating its readiness checks, so their results may be a minute old", who))
	}
	if r.Rehearsal.Rested() {
		add(finding.Cluster, "a keeper")
	}
	for _, g := range state.Groups() {
		if g.OpenSwitch != "" {
			return nil
		}
		for _, address := range g.Datasources {
			if beat := r.Presence.Agent(address); beat.Fresh() && beat.Rehearsal != nil && beat.Rehearsal.Rested {
				add(address, "the agent of "+address)
			}
		}
	}
	for _, p := range state.Proxies("") {
		if beat := r.Presence.Proxy(p); beat.Fresh() && beat.Rehearsal != nil && beat.Rehearsal.Rested {
			add(p.ID, "proxy "+p.ID)
		}
	}
	return list
}

// needsChecks reports whether the findings are a reason for the checks' full rate: one is critical, or they have changed.
func needsChecks(before, now []api.Finding) bool {
	same := func(a, b api.Finding) bool { return a.Kind == b.Kind && a.Subject == b.Subject }
	critical := func(f api.Finding) bool { return f.Severity == api.SeverityCritical }
	return slices.ContainsFunc(now, critical) || !slices.EqualFunc(before, now, same)
}
