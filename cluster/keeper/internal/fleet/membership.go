package fleet

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// membership judges whether a group could rely on a replica, as its only acknowledging one or as its next primary.
func (s *Server) membership(state *fsm.State, g *fsm.HostGroup, address string) *api.Membership {
	beat, primary := s.fleet.Presence.Agent(address), s.fleet.Presence.Agent(g.Datasources[g.Writable])
	verdict := &api.Membership{Started: beat.Started}
	had := primary.PositionBefore // the newest position is always ahead of a busy replica's heartbeat
	if g.IsMySQL() {
		had = primary.AppliedBefore
	}
	switch has := position.Read(beat.Received).Union(position.Read(beat.Applied)); {
	case g.Replica(address) != fsm.ReplicaMember:
		verdict.Lacks = "the server is no member of the semi-sync set"
	case !primary.Fresh() || primary.MySQL.Status != 1 || primary.ReadOnly:
		verdict.Lacks = "the primary is not known to be writable"
	case g.Degraded.On():
		verdict.Lacks = "commits do not wait for an acknowledgement yet"
	case beat.Forgot || !has.Covers(position.Read(cmp.Or(had, primary.Position))):
		verdict.Lacks = "the server has not caught up with the primary"
	default:
		verdict.Lacks = cmp.Or(unpromotable(Verdict(state, address, primary, beat), primary, beat), s.unreached(state, g, address))
	}
	return verdict
}

// unpromotable says why no hand-over would go to a replica, so that a harmful option stops a rollout at its first server.
func unpromotable(data fit.Verdict, primary, replica AgentBeat) string {
	if replica.Clients == nil {
		return "the agent has not reported the server's settings"
	}
	if harmful := slices.DeleteFunc(fit.Refusing(fit.Compare(primary.Clients, replica.Clients)), fit.Rolls); len(harmful) > 0 {
		return "the server differs from the primary in " + harmful[0].Name + ": see `zeroctl status`"
	}
	if data.Any() != "" {
		return "the server may lack rows of the primary: see `zeroctl status`"
	}
	return ""
}

// unreached names a proxy that logs in to the primary but not to the replica. DNS may still give the replica's old address,
// or a user's last test may be from before the replica's clone. The verdict leaves out the server's error, because /memberz
// needs no token.
func (s *Server) unreached(state *fsm.State, g *fsm.HostGroup, address string) string {
	primary := g.Datasources[g.Writable]
	for _, p := range state.Proxies(g.Cluster) {
		beat := s.fleet.Presence.Proxy(p)
		probe := beat.Probes[g.Name]
		switch {
		case !beat.Fresh() || probe.Failures > 0 || probe.NoLogin[primary] != "":
		case probe.NoLogin[address] != "":
			return fmt.Sprintf("proxy %s does not reach the server", p.ID)
		case refusesMoreUsers(probe.Users, address, primary):
			return fmt.Sprintf("the server refuses a user of proxy %s whom the primary accepts: see `zeroctl status`", p.ID)
		}
	}
	return ""
}

func refusesMoreUsers(logins *api.UserLogins, replica, primary string) bool {
	if logins == nil {
		return false
	}
	differences := fit.Compare(&api.ClientView{Refused: logins.Refused[primary]}, &api.ClientView{Refused: logins.Refused[replica]})
	return len(fit.Refusing(differences)) > 0
}
