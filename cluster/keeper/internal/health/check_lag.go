package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// lagLimit is the lag that makes a finding in a group whose safe_lag is 0.
const lagLimit = 30 * time.Second

// checkLag reports the replicas that are further behind than safe_lag. A failover to one would wait for its applier.
func (r *Reporter) checkLag(g *fsm.HostGroup, out *report) {
	limit := cmp.Or(time.Duration(g.Settings.SafeLag), lagLimit)
	for i, address := range g.Datasources {
		beat := r.Presence.Agent(address)
		if lag := unchosenLag(beat); i != g.Writable && lag != nil && fromMS(*lag) > limit {
			beyond := ""
			if beat.DelayS > 0 {
				beyond = ", beyond its delay"
			}
			out.add(finding.ReplicaLag.About(address, "%s is %s behind its source%s; the limit is %s", datasource(g, address), fromMS(*lag), beyond, limit))
		}
	}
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
