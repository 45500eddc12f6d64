package configs

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// move is a server's change of address within a version. The zero value changes none.
type move struct{ from, to string }

// in returns a group's servers after the move.
func (m move) in(addresses []string) []string {
	addresses = slices.Clone(addresses)
	if i := slices.Index(addresses, m.from); i >= 0 {
		addresses[i] = m.to
	}
	return addresses
}

// followsMoves is the edition that came with the agents which follow a moved primary.
const followsMoves = 2

// checkMove keeps a copy of a running host from taking that host's place, and a primary from losing its replicas.
func (pub *Publisher) checkMove(state *fsm.State, m move) error {
	g, _ := state.GroupOf(m.from)
	if g == nil {
		return nil
	}
	if !pub.Presence.Agent(m.from).Silent {
		return api.Errorf(api.NotReady, "%s cannot move to %s while an agent reports on it: if this host is a copy, turn it or the original off", m.from, m.to)
	}
	for _, address := range g.Datasources {
		if beat := pub.Presence.Agent(address); g.Primary() == m.from && beat.Fresh() && beat.KnowsEdition < followsMoves {
			return api.Errorf(api.Conflict, "the agent of %s is too old to follow a primary that moves: upgrade it first", address)
		}
	}
	return nil
}
