package stops

import (
	"maps"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Server is the last heartbeat of a server's agent, and the server's place in its group.
type Server struct {
	*api.AgentHeartbeatRequest
	Fresh     bool   // the heartbeat is younger than a lease
	Apart     string // see [fsm.State.Apart]
	Neighbour bool   // see [fsm.State.Neighbour]
}

func (s Server) answers() bool { return s.Fresh && !s.Dead && s.MySQL.Status == 1 }

// Group is what the leading keeper knows about one host group.
type Group struct {
	*fsm.HostGroup
	Servers map[string]Server
	Tasks   []*fsm.Task
	Claimed []Job // see [Claimed]
}

// Describe gathers the facts about a host group.
func Describe(agents feature.Agents, state *fsm.State, g *fsm.HostGroup) Group {
	group := Group{HostGroup: g, Servers: map[string]Server{}, Tasks: state.Tasks(g), Claimed: Claimed(agents)}
	for _, address := range g.Datasources {
		beat, fresh := agents.Beat(address)
		group.Servers[address] = Server{&beat, fresh, state.Apart(g, address), state.Neighbour(g, address)}
	}
	return group
}

// AtTurn returns the group as a stop sees it whose turn has come: the servers that wait for theirs keep running.
func (g Group) AtTurn() Group {
	g.Servers = maps.Clone(g.Servers)
	for address, s := range g.Servers {
		s.AgentHeartbeatRequest = new(*s.AgentHeartbeatRequest)
		s.AwaitsTurn = ""
		g.Servers[address] = s
	}
	return g
}

// Acknowledges reports whether a replica acknowledges the primary's commits now.
func (g Group) Acknowledges(address string) bool {
	s := g.Servers[address]
	follows := address != g.Primary() && s.answers() && s.Receiving && s.Source == g.Primary()
	return follows && s.HungMS == 0 && s.SemiSync.Replica && s.Unfit == "" && s.Apart != fsm.ApartAbandoned
}

// Stays reports whether a server runs, and no work is about to take it away.
func (g Group) Stays(address string) bool {
	takes := func(j Job) bool { return j.Work != Backup }
	return g.Servers[address].answers() && !slices.ContainsFunc(g.jobsOn(address), takes)
}

// Relieved reports whether another replica of the semi-sync set acknowledges commits, and will go on doing so.
func (g Group) Relieved(address string) bool {
	return slices.ContainsFunc(g.Recorded, func(r fsm.Recorded) bool {
		inSet := r.State != fsm.ReplicaLeaving && g.Servers[r.Address].Apart == ""
		return r.Address != address && inSet && g.Acknowledges(r.Address) && g.Stays(r.Address)
	})
}

// Remaining lists the replicas that keep running, and that acknowledge or could be promoted now or soon.
func (g Group) Remaining() []string {
	return slices.DeleteFunc(slices.Clone(g.Datasources), func(address string) bool {
		s := g.Servers[address]
		keptOut := s.Apart != "" && !s.Neighbour
		return address == g.Primary() || !g.Stays(address) || s.Unfit != "" || keptOut
	})
}
