package fleet

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
)

// WhyNoStandIn says why an observer can neither be promoted nor acknowledge, or returns "".
func (b AgentBeat) WhyNoStandIn() string {
	switch {
	case !b.Answers():
		return "its server or its agent does not answer: start them"
	case b.Clients != nil && len(b.Clients.Filters) > 0:
		return "it has or had replication filters, and so lacks rows: promote another server, or restore a backup"
	case b.DelayS > 0:
		return "it is delayed: lift the delay first"
	}
	return b.Unfit
}

// StandIns lists a group's observers that an operator's failover could promote.
func StandIns(beatOf func(address string) AgentBeat, state *fsm.State, g *fsm.HostGroup) []string {
	return slices.DeleteFunc(slices.Clone(g.Settings.Observers), func(address string) bool {
		return state.Apart(g, address) != fsm.ApartObserver || beatOf(address).WhyNoStandIn() != ""
	})
}

// ObserverAdvice names, after a semicolon, the command that promotes an observer. It is empty unless only observers answer.
func ObserverAdvice(beatOf func(address string) AgentBeat, state *fsm.State, g *fsm.HostGroup) string {
	list := StandIns(beatOf, state, g)
	ordinary := func(address string) bool { return state.Apart(g, address) == "" && beatOf(address).Answers() }
	if len(list) == 0 || slices.ContainsFunc(g.Datasources, ordinary) {
		return ""
	}
	return "; only read replicas answer. If the other servers are lost, this promotes one, and may lose writes: " + display.ObserverCommand(g.Name, list[0])
}
