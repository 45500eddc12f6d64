package health

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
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

// unchosenLag returns a replica's current lag beyond its MASTER_DELAY in milliseconds, or nil.
func unchosenLag(beat fleet.AgentBeat) *int64 {
	lag := lagOf(beat)
	if lag == nil || !beat.Fresh() {
		return nil
	}
	return new(max(*lag-beat.DelayS*1000, 0))
}
