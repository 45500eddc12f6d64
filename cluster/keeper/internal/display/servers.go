package display

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/naming"
)

// Servers returns the servers' names. It reads only the stored state, so it works without a leader and for a lost host.
func Servers(state *fsm.State) naming.Servers {
	var agents []api.Agent
	for _, a := range state.Agents() {
		agents = append(agents, api.Agent{ID: a.ID, Address: a.Address})
	}
	var configured api.Group
	for _, g := range state.Groups() {
		for _, address := range g.Datasources {
			configured.Datasources = append(configured.Datasources, api.GroupMember{Address: address})
		}
	}
	return naming.New(agents, []api.Group{configured})
}
