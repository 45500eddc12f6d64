package switching

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
)

// A replica with a replication filter of its own has every GTID but lacks rows, so its position hides the loss. A lossless failover
// promotes it only if an operator names it.

// filtered reports whether the replica has such a filter.
func (c contender) filtered() bool { return c.verdict.Has(eligibility.OwnFilters) }

// refusesFiltered reports whether a switch must not promote a filtered replica.
func refusesFiltered(s *fsm.Switch) bool { return s.Any && s.Policy != fsm.PolicyAvailable }

// incomplete are the bars of replicas that have every GTID and lack rows. The policy available waives them.
var incomplete = []*eligibility.Condition{eligibility.OwnFilters, eligibility.LacksRows}

func (c contender) incomplete() bool { return slices.ContainsFunc(incomplete, c.verdict.Has) }

// screenIncomplete excludes such replicas from a provisional choice, unless no other is eligible. An operator may
// still override the policy for those.
func screenIncomplete(list []contender, policy string) {
	if policy == fsm.PolicyAvailable || !slices.ContainsFunc(list, func(c contender) bool { return c.eligible() && !c.incomplete() }) {
		return
	}
	for i, c := range list {
		if c.eligible() && c.incomplete() {
			list[i].excluded = c.verdict.Bar()
		}
	}
}

// filteredObstacles reports the filtered replicas that acknowledge writes. A lossless failover is refused whenever one is ahead.
func filteredObstacles(list []contender) (obstacles []string) {
	for _, c := range list {
		if c.excluded.Condition != eligibility.InNever && c.filtered() { // deadEnds has the others
			obstacles = append(obstacles, c.address+" may be the only replica with an acknowledged write, and "+c.verdict.Reason(eligibility.OwnFilters).Text+
				": rebuild it without them, or make it a read replica")
		}
	}
	return obstacles
}
