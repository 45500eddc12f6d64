package health

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// viewReads returns the fresh reports of the proxies that split a group's reads.
func (r *Reporter) viewReads(state *fsm.State, g *fsm.HostGroup) (list []api.ReadReport) {
	for _, p := range state.AllProxies(g.Cluster) {
		beat := r.Presence.Proxy(p)
		if report, splits := beat.Reads[g.Name]; splits && beat.Fresh() {
			report.Proxy = p.ID
			list = append(list, report)
		}
	}
	return list
}
