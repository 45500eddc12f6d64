package configs

import (
	"slices"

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

// checkMove keeps a copy of a running host from taking that host's place.
func (pub *Publisher) checkMove(m move) error {
	if m.from != "" && !pub.Presence.Agent(m.from).Silent {
		return api.Errorf(api.NotReady, "%s cannot move to %s while an agent reports on it: if this host is a copy, turn it or the original off", m.from, m.to)
	}
	return nil
}
