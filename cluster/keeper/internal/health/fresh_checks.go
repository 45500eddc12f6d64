package health

import (
	"context"
	"fmt"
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
// It returns a finding if a daemon has not finished in time.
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
		late := r.restedChecks(r.Env.Store.State())
		if len(late) == 0 {
			return nil
		}
		if !wait.Sleep(ctx, checksLook) {
			return []api.Finding{oldResults(late, patience)}
		}
	}
}

// oldResults is only a note if the caller's timeout has cut the wait short, because nothing is known to be slow then.
func oldResults(late map[string]string, waited time.Duration) api.Finding {
	who, _ := some(late)
	f := finding.RehearsalUnknown.About(finding.Cluster, "the readiness checks of %s are still running, so their results may be a minute old", who)
	f.Remedy = "Ask again. A check takes longer while a server or a disk hangs."
	if waited < checksPatience {
		f.Severity, f.Remedy = api.SeverityNote, fmt.Sprintf("Ask again, or with a --timeout above %v.", 2*checksPatience)
	}
	return f
}

// restedChecks has the daemons whose results are from their rest as keys. It has none during a switch, which pauses the checks.
func (r *Reporter) restedChecks(state *fsm.State) map[string]string {
	late := map[string]string{}
	if r.Rehearsal.Rested() {
		late["a keeper"] = ""
	}
	for _, g := range state.Groups() {
		if g.OpenSwitch != "" {
			return nil
		}
		for _, address := range g.Datasources {
			if beat := r.Presence.Agent(address); beat.Fresh() && beat.Rehearsal != nil && beat.Rehearsal.Rested {
				late["the agent of "+address] = ""
			}
		}
	}
	for _, p := range state.Proxies("") {
		if beat := r.Presence.Proxy(p); beat.Fresh() && beat.Rehearsal != nil && beat.Rehearsal.Rested {
			late["proxy "+p.ID] = ""
		}
	}
	return late
}

// needsChecks reports whether the findings are a reason for the checks' full rate: one is critical, or they have changed.
func needsChecks(before, now []api.Finding) bool {
	same := func(a, b api.Finding) bool { return a.Kind == b.Kind && a.Subject == b.Subject }
	critical := func(f api.Finding) bool { return f.Severity == api.SeverityCritical }
	return slices.ContainsFunc(now, critical) || !slices.EqualFunc(before, now, same)
}
