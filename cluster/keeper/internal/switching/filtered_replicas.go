package switching

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
)

// A replica with a replication filter of its own has every GTID but lacks rows, so its position hides the loss. A lossless failover
// promotes it only if an operator names it.

const hasFilters = "its replication filters have left rows out"

// filtered reports whether a replica has a replication filter that the primary or a recorded replica lacks. A filter that
// all have is the site's choice.
func (v Survey) filtered(state *fsm.State, primary, address string) bool {
	g, _ := state.GroupOf(address)
	own := v.Presence.Agent(address).Clients
	if g == nil || own == nil {
		return false
	}
	return slices.ContainsFunc(slices.Concat(g.ReplicaSet(), []string{primary}), func(other string) bool {
		theirs := v.Presence.Agent(other).Clients
		for name, value := range own.Filters {
			if theirs != nil && strings.Contains(name, "replicate_") && theirs.Filters[name] != value {
				return true
			}
		}
		return false
	})
}

// refusesFiltered reports whether a switch must not promote a filtered replica.
func refusesFiltered(s *fsm.Switch) bool { return s.Any && s.Policy != fsm.PolicyAvailable }

// screenFiltered excludes the filtered replicas from a provisional choice, unless no other is eligible. An operator may
// still override the policy for those.
func screenFiltered(list []contender, policy string) {
	if policy == fsm.PolicyAvailable || !slices.ContainsFunc(list, func(c contender) bool { return c.excluded == "" && !c.filtered }) {
		return
	}
	for i, c := range list {
		if c.excluded == "" && c.filtered {
			list[i].excluded = hasFilters
		}
	}
}

// filteredObstacles reports the filtered replicas that acknowledge writes. A lossless failover is refused whenever one is ahead.
func filteredObstacles(list []contender) (obstacles []string) {
	for _, c := range list {
		if c.excluded != inNever && c.filtered { // deadEnds has the others
			obstacles = append(obstacles, c.address+" may be the only replica with an acknowledged write, and "+hasFilters+
				": rebuild it without them, or make it an observer")
		}
	}
	return obstacles
}
