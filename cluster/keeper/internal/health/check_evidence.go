package health

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkEvidence reports the agents that could not report a problem, so that an operator does not take the lack of findings for health.
func (r *Reporter) checkEvidence(state *fsm.State, g *fsm.HostGroup, out *report) {
	for i, address := range g.Datasources {
		agent, beat := state.Agent(address), r.Presence.Agent(address)
		switch {
		case agent == nil || agent.Status != fsm.StatusUp: // already reported
		case !beat.Heard:
			out.add(finding.AgentSilent.About(address, "%s: this leader has not heard its agent yet", datasource(g, address)))
		case beat.Answers() && beat.Version != "" && beat.Started == 0: // newer agents name the server's start
			unchecked := "runs no readiness checks"
			if i == g.Writable {
				unchecked += " and looks for no unmanaged semi-sync replicas, so a lossless failover could lose writes"
			}
			out.add(finding.AgentOutdated.About(address, "%s: its agent has the version %s, which %s", datasource(g, address), beat.Version, unchecked))
		}
	}
}

// checkLeader reports a view without heartbeats, and the hooks that miss findings.
func (r *Reporter) checkLeader(out *report) {
	if !r.leading() {
		out.add(finding.StatusUnknown.About(finding.Cluster, "keeper %s does not lead, so it knows nothing of the servers' present state", r.Env.Name()))
		return
	}
	failing := r.Notifier.Failing()
	for _, name := range slices.Sorted(maps.Keys(failing)) {
		out.add(finding.HookFailing.About(name, "hook %s misses the events of findings: %s", name, failing[name]))
	}
}
