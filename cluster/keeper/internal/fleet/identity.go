package fleet

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// StampOf returns a host group's current stamp.
func StampOf(state *fsm.State, g *fsm.HostGroup) api.Stamp {
	return api.Stamp{Epoch: state.Epoch(), Generation: g.Generation, Step: g.Step}
}

// Datasource returns a datasource with the identity that its agent reported.
func Datasource(state *fsm.State, address string) api.Datasource {
	d := api.Datasource{Address: address}
	if a := state.Agent(address); a != nil {
		d.ServerID = a.ServerID
	}
	return d
}

// Members returns the servers of a group, with the identities that their agents reported.
func Members(state *fsm.State, g *fsm.HostGroup) []api.Datasource {
	list := make([]api.Datasource, len(g.Datasources))
	for i, address := range g.Datasources {
		list[i] = Datasource(state, address)
	}
	return list
}
