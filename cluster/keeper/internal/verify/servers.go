package verify

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// group is one host group, as the leader sees it now.
type group struct {
	*fsm.HostGroup
	state  *fsm.State
	agents feature.Agents
}

func (g group) replicas() []string {
	return slices.Delete(slices.Clone(g.Datasources), g.Writable, g.Writable+1)
}

// absence says why a server cannot be compared now. Its Reason is empty if it can.
type absence struct {
	fsm.Omission
	lasting bool // waiting would not help
}

func (g group) absence(address string) absence {
	beat, fresh := g.agents.Beat(address)
	a, replica := absence{Omission: fsm.Omission{Name: address}}, address != g.Primary()
	switch apart := g.state.Apart(g.HostGroup, address); {
	case apart == fsm.ApartHandsOff:
		a.Reason, a.lasting = "it is in maintenance mode", true
	case apart == fsm.ApartAbandoned:
		a.Reason, a.lasting = fsm.WhyApart(apart), true
	case !fresh:
		a.Reason = "its agent is silent"
	case replica && beat.DelayS > 0:
		a.Reason, a.lasting, a.Chosen = "it is a delayed replica", true, true
	case replica && beat.Clients != nil && len(beat.Clients.Filters) > 0:
		a.Reason, a.lasting, a.Chosen = "it is or was a filtered replica", true, true
	case !beat.Tasks.CanCompare:
		a.Reason, a.lasting = "its agent is too old to compare rows", true
	case slices.ContainsFunc(beat.Tasks.Reports, func(r api.TaskReport) bool { return r.Kind == api.TaskClone && r.State == api.TaskRunning }):
		a.Reason = "it is being rebuilt"
	case beat.MySQL.Status != 1:
		a.Reason = "it does not answer its agent"
	case replica && !beat.Receiving:
		a.Reason = "it does not replicate"
	}
	return a
}

func (g group) present(address string) bool { return g.absence(address).Reason == "" }

// busy says why nothing of the group can be compared now, or returns "".
func (g group) busy() string {
	if code, why := api.CodeOf(stops.Describe(g.agents, g.state, g.HostGroup).Obstacle(stops.Verify, "")); code != api.OK {
		return why
	}
	if !g.present(g.Primary()) {
		return "the primary " + g.Primary() + ": " + g.absence(g.Primary()).Reason
	}
	return ""
}

// starts identifies the present processes of the group's servers.
func (g group) starts() (list []fsm.ServerStart) {
	for _, address := range g.Datasources {
		beat, _ := g.agents.Beat(address)
		list = append(list, fsm.ServerStart{Address: address, Started: beat.Started})
	}
	return list
}

func has(list []fsm.ServerStart, address string) bool {
	return slices.ContainsFunc(list, func(s fsm.ServerStart) bool { return s.Address == address })
}

// noteStarts records the processes whose tables without transactions need no further comparison.
func noteStarts(v *fsm.Verification, g *fsm.HostGroup, checked []fsm.ServerStart) {
	others := slices.DeleteFunc(slices.Clone(v.Starts), func(s fsm.ServerStart) bool { return has(checked, s.Address) })
	v.Starts = slices.DeleteFunc(append(others, checked...), func(s fsm.ServerStart) bool { return !slices.Contains(g.Datasources, s.Address) })
}
