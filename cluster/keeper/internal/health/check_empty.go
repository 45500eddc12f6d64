package health

import (
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// namesShown bounds the names in the finding about empty keepers.
const namesShown = 3

// checkEmpty reports keepers that know no host group, while daemons wait for one. A fleet for tunnels or Zabbix alone has
// neither an agent for a server that zero drives, nor a proxy with a stored group.
func (r *Reporter) checkEmpty(state *fsm.State, out *report) {
	if len(state.Groups()) > 0 {
		return
	}
	stored, servers := map[string]bool{}, []string(nil)
	for _, row := range state.Agents() {
		beat := r.Presence.Agent(row.Address)
		if row.Status != fsm.StatusUp || beat.MySQL.Unsupported {
			continue
		}
		servers = append(servers, row.Address)
		if beat.HostGroup != "" {
			stored[beat.HostGroup] = true
		}
	}
	for _, row := range state.Proxies("") {
		if beat := r.Presence.Proxy(row); beat.Fresh() {
			for name := range beat.Stamps {
				stored[name] = true
			}
		}
	}
	switch {
	case len(stored) > 0:
		out.add(finding.KeepersEmpty.About(finding.Cluster, "the keepers know no host group, but proxies or agents remember %s: nobody can write",
			firstNames(slices.Sorted(maps.Keys(stored)))))
	case len(servers) > 0:
		out.add(finding.KeepersEmpty.About(finding.Cluster, "the keepers know no host group, but agents run for %s: those servers stay read-only",
			firstNames(servers)))
	}
}

func firstNames(names []string) string {
	if len(names) > namesShown {
		return strings.Join(names[:namesShown], ", ") + " and others"
	}
	return strings.Join(names, ", ")
}
