package switching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

// ruleChoice is the rule under which the choice of a new primary is recorded.
const ruleChoice = "choice of the new primary"

// caughtUp reports whether the replica has applied everything it received. Earlier lag then does not count.
func (c contender) caughtUp() bool {
	return position.Required(c.applied).Covers(position.Required(c.received))
}

// strands names the replicas that could not follow c: they lack what c has purged, or run an older series.
func (c contender) strands(list []contender) string {
	var stranded []string
	for _, other := range list {
		has := position.Required(other.received)
		if other.address != c.address && !other.outside && (has.IsMySQL() && !has.Covers(position.Read(c.purged)) || olderSeries(other.version, c.version)) {
			stranded = append(stranded, other.address)
		}
	}
	return strings.Join(stranded, ", ")
}

// passOver drops the replicas that have a drawback, the worst drawback first. It skips one that all the remaining replicas have.
func passOver(list []contender, full []int) []int {
	for _, drawback := range []func(contender) bool{
		func(c contender) bool { return c.changed != "" },
		func(c contender) bool { return c.dissent != "" },
		func(c contender) bool { return c.strands(list) != "" },
		func(c contender) bool { return c.misfit != "" },
		func(c contender) bool { return c.lagging },
		func(c contender) bool { return c.recovered },
	} {
		if without := slices.DeleteFunc(slices.Clone(full), func(i int) bool { return drawback(list[i]) }); len(without) > 0 {
			full = without
		}
	}
	return full
}

// precedes orders replicas with equal received positions: by preference, the old primary's zone, applied position, then list order.
func precedes(list []contender, a, b int) int {
	if order := cmp.Or(list[a].prefer-list[b].prefer, far(list[a])-far(list[b])); order != 0 {
		return order
	}
	applied := func(i int) uint64 { return position.Read(list[i].applied).Count() } // an unreadable position comes last
	return cmp.Or(cmp.Compare(applied(b), applied(a)), a-b)
}

func far(c contender) int {
	if c.near {
		return 0
	}
	return 1
}

// slowness explains why a replica counts as lagging.
func (c contender) slowness() string {
	if c.delay > 0 {
		return fmt.Sprintf("applies %v late on purpose (MASTER_DELAY), which a failover to it ends", c.delay)
	}
	return fmt.Sprintf("was %v behind, more than safe_lag", c.behind)
}

// String lists the facts that the choice uses.
func (c contender) String() string {
	var facts []string
	if c.excluded != "" {
		facts = append(facts, "cannot be: "+c.excluded)
	}
	if c.received != "" {
		facts = append(facts, "received "+position.Brief(c.received))
	}
	if c.applied != "" && !c.caughtUp() {
		facts = append(facts, "applied "+position.Brief(c.applied))
	}
	if c.zone != "" {
		facts = append(facts, "zone "+c.zone)
	}
	if c.changed != "" {
		facts = append(facts, c.changed)
	} else if c.dissent != "" {
		facts = append(facts, "differs from the primary in "+c.dissent)
	} else if c.recovered {
		facts = append(facts, uncomparedCrash)
	}
	if c.misfit != "" {
		facts = append(facts, "not fit for clients: "+c.misfit)
	}
	if c.lagging || c.delay > 0 {
		facts = append(facts, c.slowness())
	}
	if len(facts) == 0 {
		facts = append(facts, "nothing is known of it")
	}
	return c.address + " (" + strings.Join(facts, ", ") + ")"
}

// choiceCheck records the choice and its inputs.
func choiceCheck(list []contender, found choice) fsm.Check {
	inputs := make([]string, len(list))
	for i, c := range list {
		inputs[i] = c.String()
	}
	return fsm.Check{Rule: ruleChoice, OK: true, Input: strings.Join(inputs, "; "), Detail: phrase.Chosen(found.address, found.why)}
}

// reason explains why best was chosen from full, which is not empty.
func reason(list []contender, eligible, full []int, best int) string {
	c := list[best]
	passed := ""
	if c.dissent != "" && c.changed == "" {
		passed = "; clients get other rows of " + c.dissent
	}
	for _, i := range eligible {
		if list[i].changed != "" && c.changed == "" {
			passed += "; " + list[i].address + " was passed over, it " + list[i].changed
		} else if list[i].dissent != "" && c.dissent == "" {
			passed += "; " + list[i].address + " was passed over, it differs from the primary in " + list[i].dissent
		} else if who := list[i].strands(list); who != "" && i == best {
			passed += "; " + who + " may not be able to follow it, because of its purged binary logs or its version"
		} else if who != "" {
			passed += "; " + list[i].address + " was passed over, " + who + " could not follow it"
		} else if list[i].misfit != "" && c.misfit == "" {
			passed += "; " + list[i].address + " was passed over, it is not fit for clients: " + list[i].misfit
		} else if list[i].lagging && i != best {
			passed += "; " + list[i].address + " was passed over, it " + list[i].slowness()
		} else if list[i].recovered && !c.recovered {
			passed += "; " + list[i].address + " was passed over, it " + uncomparedCrash
		}
	}
	var why string
	switch {
	case len(eligible) == 1:
		why = "the only one that can be"
	case len(full) == 1 && passed == "":
		why = "it alone has received most"
	case !slices.ContainsFunc(full, func(i int) bool { return i != best && list[i].prefer <= c.prefer }):
		why = "it has all that was received, and is preferred"
	case c.near && !slices.ContainsFunc(full, func(i int) bool { return i != best && list[i].prefer == c.prefer && list[i].near }):
		why = "it has all that was received, and is in the zone of the old primary"
	default:
		why = "it has all that was received, and has applied most, or is the first of these"
	}
	return why + passed
}
