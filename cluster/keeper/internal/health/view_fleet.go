package health

import (
	"cmp"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// viewProxies joins the stored proxies with their last heartbeats.
func (r *Reporter) viewProxies(state *fsm.State) []api.Proxy {
	list := []api.Proxy{}
	for _, row := range state.AllProxies("") {
		beat := r.Presence.Proxy(row)
		connected := r.Connections.HasProxy(row)
		view := api.Proxy{
			ID: row.ID, Cluster: row.Cluster, Address: row.Address, Status: row.Status, ConfVersion: row.ConfVersion, ConfError: row.ConfError,
			Version: row.Version, Connected: connected, SystemInfo: beat.SystemInfo, AgeMS: ageOf(beat.Contact), Accounts: row.Accounts,
			ServiceAddress: beat.About(fleet.ServiceAddress(state, row.Cluster)), Behind: beat.Behind, ReaderPort: beat.ReaderPort,
		}
		if row.IsInstance() {
			view.InstanceOf = row.Name()
		}
		list = append(list, view)
	}
	return list
}

// viewAgents joins the stored agents with their last heartbeats.
func (r *Reporter) viewAgents(state *fsm.State) []api.Agent {
	list := []api.Agent{}
	for _, row := range state.Agents() {
		beat := r.Presence.Agent(row.Address)
		connected := r.Connections.HasAgent(row.Address)
		if g, _ := state.GroupOf(row.Address); g == nil && !connected { // its host has left
			beat.Disks = nil
		}
		list = append(list, api.Agent{
			ID: row.ID, Address: row.Address, Status: row.Status, Version: row.Version, ServerID: row.ServerID, Role: beat.Role, ReadOnly: beat.ReadOnly,
			Alarm: beat.Alarm, Zone: row.Zone, Connected: connected, MySQL: beat.MySQL, SystemInfo: beat.SystemInfo, AgeMS: ageOf(beat.Contact),
			LagMS: lagOf(beat), Position: beat.Position, Received: beat.Received, Applied: beat.Applied, RehearsedMS: rehearsedOf(beat),
			Flavor: beat.Flavor, ServerVersion: beat.ServerVersion, ServerUUID: cmp.Or(beat.ServerUUID, row.ServerUUID), Disks: beat.Disks,
		})
	}
	return list
}

func ageOf(c fleet.Contact) int64 {
	if !c.Heard {
		return -1
	}
	return c.Age.Milliseconds()
}

// lagOf returns a replica's lag in milliseconds, or nil.
func lagOf(beat fleet.AgentBeat) *int64 {
	if beat.Source == "" || beat.LagMS < 0 {
		return nil
	}
	return new(beat.LagMS)
}
