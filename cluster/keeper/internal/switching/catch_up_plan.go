package switching

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// ruleCatchUp is the rule under which each attempt to catch up is recorded.
const ruleCatchUp = "catch-up from another replica"

// cannotCatchUp is why a replica takes neither side of a catch-up.
const cannotCatchUp = "its agent is of an earlier release, or log_slave_updates is off"

// catchUp is a plan: the candidate fetches what it lacks from the source, and is then the choice.
type catchUp struct {
	candidate, source int  // indexes of contenders
	needed            bool // without it the failover is refused, or loses more
}

// pair identifies a catch-up that was tried.
type pair struct{ candidate, source string }

// whyNoSource says why a replica's last heartbeat rules it out as the source of a catch-up, or returns "". An unheard agent may try.
func whyNoSource(beat *api.AgentHeartbeatRequest, heard bool) string {
	switch {
	case beat.Clients != nil && len(beat.Clients.Filters) > 0:
		return "it has the filters " + strings.Join(slices.Sorted(maps.Keys(beat.Clients.Filters)), ", ")
	case heard && !beat.CatchesUp:
		return cannotCatchUp
	}
	return ""
}

// supplies reports whether other replicas may fetch from this one.
func (c contender) supplies() bool { return c.stopped && !c.outside && c.noSource == "" }

// gainsFrom reports whether c may fetch from source, and would get something new. MariaDB refuses a replica that is ahead
// in any domain. MySQL sends whatever the replica's set lacks, unless it has purged that.
func (c contender) gainsFrom(source contender, tried map[pair]bool) bool {
	had, has := position.Required(c.received), position.Required(source.received)
	if !source.supplies() || !c.eligible() || c.cannotFetch || tried[pair{c.address, source.address}] || had.Covers(has) {
		return false
	}
	return has.Covers(had) && !has.IsMySQL() || had.IsMySQL() && has.IsMySQL() && had.Covers(position.Read(source.purged))
}

// planCatchUp returns the catch-up that gives the best new primary, apart from those in tried. ok is false if the
// present choice is as good, or if no catch-up would help. choose judges each plan's result, so a plan weakens no rule.
func planCatchUp(list []contender, marks []fsm.Received, policy string, tried map[pair]bool) (_ catchUp, ok bool) {
	present := -1
	if found, err := choose(list, marks, policy); err == nil {
		present = indexOf(list, found.address)
	}
	candidates, sources := make([]int, len(list)), make([]int, len(list))
	for i := range list {
		candidates[i], sources[i] = i, i
	}
	slices.SortFunc(candidates, func(a, b int) int { return cmp.Or(standing(list, a, b), precedes(list, a, b)) })
	slices.SortFunc(sources, func(a, b int) int { return suppliesSooner(list, a, b) })
	for _, source := range sources {
		has := position.Required(list[source].received)
		needed := present < 0 || !position.Required(list[present].received).Covers(has)
		for _, candidate := range candidates {
			c := list[candidate]
			switch {
			case !c.gainsFrom(list[source], tried):
			case !needed && standing(list, candidate, present) >= 0:
			default:
				if found, err := choose(afterCatchUp(list, candidate, source, tried), marks, policy); err == nil && found.address == c.address {
					return catchUp{candidate, source, needed}, true
				}
			}
		}
	}
	return catchUp{}, false
}

// standing orders replicas by what makes a catch-up worth its time. Lag is no reason, because a lagging source must apply
// its relay log too.
func standing(list []contender, a, b int) int {
	return eligibility.Compare(list[a].among(list).Without(eligibility.Lagging), list[b].among(list).Without(eligibility.Lagging))
}

// suppliesSooner orders sources: the one that has received most, then one with the right rows, then one without
// MASTER_DELAY, then the one that has applied most.
func suppliesSooner(list []contender, a, b int) int {
	count := func(text string) uint64 { return position.Read(text).Count() }
	x, y := list[a], list[b]
	return cmp.Or(cmp.Compare(count(y.received), count(x.received)), flag(x.verdict.OtherRows().Holds())-flag(y.verdict.OtherRows().Holds()),
		flag(x.delayed)-flag(y.delayed), cmp.Compare(count(y.applied), count(x.applied)), a-b)
}

func flag(set bool) int {
	if set {
		return 1
	}
	return 0
}

// afterCatchUp returns the list as a successful catch-up would leave it. MySQL's sets have gaps, so the candidate
// then goes on to the other sources. A lagging candidate keeps that drawback, because its catch-up would be slow.
func afterCatchUp(list []contender, candidate, source int, tried map[pair]bool) []contender {
	list = slices.Clone(list)
	c := &list[candidate]
	c.received = position.Join(c.received, list[source].received)
	for _, other := range list {
		if position.Read(c.received).IsMySQL() && c.gainsFrom(other, tried) {
			c.received = position.Join(c.received, other.received)
		}
	}
	return list
}

func indexOf(list []contender, address string) int {
	return slices.IndexFunc(list, func(c contender) bool { return c.address == address })
}

// foresee is choose after the catch-up that a failover would try first.
func foresee(list []contender, marks []fsm.Received, policy string) (choice, error) {
	plan, ok := planCatchUp(list, marks, policy, nil)
	if !ok {
		return choose(list, marks, policy)
	}
	found, err := choose(afterCatchUp(list, plan.candidate, plan.source, nil), marks, policy)
	found.why = fmt.Sprintf("it would first catch up from %s; then %s", list[plan.source].address, found.why)
	return found, err
}

// noSources explains why the replicas that are ahead of every eligible replica help none of them.
func noSources(list []contender) string {
	if !slices.ContainsFunc(list, func(c contender) bool { return c.eligible() }) {
		return ""
	}
	text := ""
	for _, source := range list {
		has := position.Read(source.received)
		level := func(c contender) bool { return c.eligible() && position.Required(c.received).Covers(has) }
		able := func(c contender) bool { return c.eligible() && !c.cannotFetch }
		switch {
		case !source.stopped || source.outside || slices.ContainsFunc(list, level):
		case source.noSource != "":
			text = sentences(text, "no replica can catch up from "+source.address+": "+source.noSource)
		case !slices.ContainsFunc(list, able):
			text = sentences(text, "no candidate can catch up from "+source.address+": "+cannotCatchUp)
		}
	}
	return text
}

// deadEnds reports the replicas that acknowledge writes, are in never, and cannot pass those writes on. A lossless
// failover is refused whenever such a replica is ahead.
func deadEnds(list []contender) (obstacles []string) {
	able := slices.ContainsFunc(list, func(c contender) bool { return c.eligible() && !c.cannotFetch })
	for _, c := range list {
		why := c.noSource
		if why == "" && !able {
			why = "for each candidate, " + cannotCatchUp
		}
		if c.excluded.Condition == eligibility.InNever && why != "" {
			obstacles = append(obstacles, fmt.Sprintf("%s may be the only replica with an acknowledged write, is in never, and no replica can catch up from it (%s): "+
				"fix that, or make it a read replica", c.address, why))
		}
	}
	return obstacles
}
