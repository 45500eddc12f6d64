package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/finding"
)

// lagLimit is the lag that makes a finding in a group whose safe_lag is 0.
const lagLimit = 30 * time.Second

// maxCause bounds each text of an agent's backlog, in bytes.
const maxCause = 500

// checkLag reports the replicas that are further behind than safe_lag, with the cause and what a failover would cost.
func (r *Reporter) checkLag(state *fsm.State, g *fsm.HostGroup, out *report) {
	limit := cmp.Or(time.Duration(g.Settings.SafeLag), lagLimit)
	for i, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if lag := unchosenLag(beat); i != g.Writable && lag != nil && fromMS(*lag) > limit {
			f := lagFinding(g, address, beat, limit)
			f.Text += "; " + failoverCost(r.bestCandidate(state, g))
			out.add(f)
		}
	}
}

// lagFinding describes a replica with a known lag.
func lagFinding(g *fsm.HostGroup, address string, beat fleet.AgentBeat, limit time.Duration) api.Finding {
	f := finding.ReplicaLag.About(address, "%s is %s behind its source%s; the limit is %s",
		datasource(g, address), fromMS(*unchosenLag(beat)), when(beat.DelayS > 0, ", beyond its delay"), limit)
	if cause := beat.Backlog.Cause; cause != "" {
		f.Text += "; " + clip.Marked(cause, maxCause)
	}
	f.Remedy = cmp.Or(clip.Marked(beat.Backlog.Remedy, maxCause), f.Remedy)
	return f
}

// bestCandidate returns the replica that a failover ranks first, and of equal ones that with the least lag. It may be nil.
func (r *Reporter) bestCandidate(state *fsm.State, g *fsm.HostGroup) (best *eligibility.Server) {
	var ofBest eligibility.Verdict
	for _, address := range g.Datasources {
		s := fleet.Describe(r.Presence, r.Times, state, g, address)
		verdict := eligibility.Judge(eligibility.Failover, s)
		if verdict.Bar().Holds() {
			continue
		}
		// As an unsigned number, the unknown lag of -1 is the largest.
		if best == nil || cmp.Or(eligibility.Compare(verdict, ofBest), cmp.Compare(uint64(s.LagMS), uint64(best.LagMS))) < 0 {
			best, ofBest = s, verdict
		}
	}
	return best
}

// failoverCost says how long a failover would wait for its candidate's applier.
func failoverCost(candidate *eligibility.Server) string {
	if candidate == nil {
		return "a failover now would have no candidate"
	}
	lag, needs := fromMS(candidate.LagMS), fromMS(candidate.Backlog.ApplyMS).Round(time.Second)
	waits := "a failover now would stop writes until " + candidate.Address + " has applied "
	switch {
	case lag < 0:
		return waits + "its backlog, whose size is unknown"
	case lag <= time.Second: // the server counts whole seconds
		return "a failover now could go to " + candidate.Address + " at once, unless only this replica has received the last writes"
	case needs <= 0 || candidate.DelayS > 0:
		return fmt.Sprintf("%sthe last %s of writes, which may take longer than that", waits, lag)
	}
	return fmt.Sprintf("%sthe last %s of writes, about %s at its recent pace", waits, lag, needs)
}

// checkDelays reports the replicas that may become the primary although they have a MASTER_DELAY.
func (r *Reporter) checkDelays(state *fsm.State, g *fsm.HostGroup, out *report) {
	delays := map[string]time.Duration{}
	for i, address := range g.Datasources {
		apart := state.Apart(g, address)
		if i != g.Writable && apart != fsm.ApartObserver && apart != fsm.ApartHandsOff && apart != fsm.ApartAbandoned &&
			!slices.Contains(g.Settings.Never, address) {
			delays[address] = time.Duration(r.Presence.Agent(address).DelayS) * time.Second
		}
	}
	out.add(judgeDelays(g, delays)...)
}

// judgeDelays describes the candidates' delays above the limit of lag. They are notes while a failover has a prompt candidate.
func judgeDelays(g *fsm.HostGroup, delays map[string]time.Duration) (list []api.Finding) {
	for _, address := range g.Datasources {
		if delay := delays[address]; delay > cmp.Or(time.Duration(g.Settings.SafeLag), lagLimit) {
			list = append(list, finding.ReplicaDelayed.About(address,
				"%s has a MASTER_DELAY of %s: no switchover goes to it, and a failover to it first applies that much", datasource(g, address), delay))
		}
	}
	if len(list) < len(delays) {
		for i := range list {
			list[i].Severity = api.SeverityNote
		}
	}
	return list
}

// unchosenLag returns a replica's current lag beyond its MASTER_DELAY in milliseconds, or nil.
func unchosenLag(beat fleet.AgentBeat) *int64 {
	lag := lagOf(beat)
	if lag == nil || !beat.Fresh() {
		return nil
	}
	return new(max(*lag-beat.DelayS*1000, 0))
}
