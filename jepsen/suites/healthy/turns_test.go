package healthy

import (
	"slices"
	"strings"
	"testing"
)

// passing are the uses that end when status exits with 0 again.
const passing = outage | startup | sound

// spread gives each entry a plan, with up to most entries in one. Neighbours in the catalogue go to different plans,
// because their remedies are alike, and one could hide what another has left.
func spread(entries []*entry, most int, end death) []plan {
	plans := make([]plan, (len(entries)+most-1)/most)
	entries = slices.Clone(entries)
	slices.SortStableFunc(entries, func(a, b *entry) int { return int(b.uses&^passing - a.uses&^passing) }) // the choosy ones first
	for _, e := range entries {
		best := -1
		for i, p := range plans {
			if len(p.steps) < most && p.admits(e) && (best < 0 || len(p.steps) < len(plans[best].steps)) {
				best = i
			}
		}
		if best < 0 {
			best, plans = len(plans), append(plans, plan{})
		}
		plans[best].steps = append(plans[best].steps, step{e, candidate})
	}
	for i, p := range plans {
		if len(p.steps) > 1 {
			p = p.takingTurns()
		}
		p.name, p.death = strings.ReplaceAll(p.entries(), "@"+candidate, ""), end
		plans[i] = p
	}
	return plans
}

// admits reports whether an entry can take turns with the plan's.
func (p plan) admits(e *entry) bool {
	// A harmful choice may promote a rebuilt server, which lacks the history.
	strands := func(a, b *entry) bool {
		return !a.harmless() && a.uses&choice != 0 && b.harmless() && b.uses&spare != 0
	}
	return !slices.ContainsFunc(p.steps, func(s step) bool {
		return s.uses&e.uses&^passing != 0 || s.open != e.open || strands(s.entry, e) || strands(e, s.entry)
	})
}

// takingTurns orders the steps. A spare server needs the history, which a rebuild deletes. An outage comes before the other
// harmful actions, because a restart would hide what their remedies have left. The harmless actions come last, because they stay.
func (p plan) takingTurns() plan {
	rank := func(s step) int {
		switch {
		case s.harmless():
			return 3 + s.turn()
		case s.uses&spare != 0:
			return 0
		case s.uses&outage != 0:
			return 1
		}
		return 2
	}
	p.steps, p.turns = slices.Clone(p.steps), true
	slices.SortStableFunc(p.steps, func(a, b step) int { return rank(a) - rank(b) })
	return p
}

// rounds are the groups of steps that status judges together.
func (p plan) rounds() (rounds [][]step) {
	rest := p.steps
	for p.turns && len(rest) > 1 && !rest[0].harmless() {
		rounds, rest = append(rounds, rest[:1]), rest[1:]
	}
	return append(rounds, rest)
}

func TestSpread(t *testing.T) {
	for _, most := range []int{1, 6} {
		played := map[*entry]int{}
		for _, p := range spread(playable(), most, ofProcess) {
			if len(p.steps) == 0 || len(p.steps) > most {
				t.Errorf("with %d turns, plan %q has %d steps", most, p.name, len(p.steps))
			}
			for _, round := range p.rounds() {
				for _, s := range round {
					played[s.entry]++
					if !s.harmless() && len(round) > 1 {
						t.Errorf("with %d turns, %s is not judged alone", most, s.name)
					}
				}
			}
		}
		for _, e := range playable() {
			if played[e] != 1 {
				t.Errorf("with %d turns, %s is played %d times", most, e.name, played[e])
			}
		}
	}
}
