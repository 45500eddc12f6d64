package health

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Receivers says whether anybody hears of incidents.
type Receivers interface {
	Findings(*fsm.State) []api.Finding
	Untold(state *fsm.State, cluster string) (why string)
}

// ShowSwitch returns a switch as operators see it.
func (r *Reporter) ShowSwitch(state *fsm.State, s *fsm.Switch) api.Switch {
	return r.viewSwitch(state, s)
}

// IncidentOf returns the incident key of the findings about a server.
func (r *Reporter) IncidentOf(state *fsm.State, address string) string {
	return incident.OfServer(state, address)
}

// Serving counts the proxies that have a lease, and whose last probe found the group's primary writable, or at a standby read-only.
// None serves unless the primary's agent says the same, and its commits can be acknowledged.
func (r *Reporter) Serving(state *fsm.State, g *fsm.HostGroup) (serving, proxies int) {
	primary := g.Datasources[g.Writable]
	agent := r.Presence.Agent(primary)
	unacknowledged := agent.SemiSync.Source && agent.SemiSync.Clients == 0
	open := agent.Answers() && agent.Open(g) && !unacknowledged
	for _, p := range state.Proxies(g.Cluster) {
		if p.IsInstance() {
			continue
		}
		proxies++
		beat := r.Presence.Proxy(p)
		probe := beat.Probes[g.Name]
		reaches := probe.Address == primary && probe.Failures == 0 && probe.ReadOnly != g.Site.Writes()
		if open && reaches && p.Status == fsm.StatusUp && beat.Fresh() && !slices.Contains(beat.Leaseless, g.Name) {
			serving++
		}
	}
	return serving, proxies
}
