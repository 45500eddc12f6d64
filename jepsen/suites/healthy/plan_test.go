package healthy

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// death is how the primary dies.
type death string

const (
	ofProcess death = "process" // kill -9; the agent reports it
	ofHost    death = "host"    // the host also falls silent
)

// The possible victims. The candidate shares the first primary's zone, so a failover prefers it.
const (
	candidate = "db2"
	follower  = "db3"
)

// step is an entry with the replica that it strikes.
type step struct {
	*entry
	victim string
}

// plan is what one run does.
type plan struct {
	name     string
	steps    []step
	death    death
	features fleet.Features
	turns    bool // each harmful step is reported and mended before the next one
}

// lot is a seed's random number for a word. A new entry therefore changes only those seeds that draw it.
func lot(seed uint64, word string) uint64 {
	sum := sha256.Sum256(fmt.Append(nil, seed, " ", word))
	return binary.BigEndian.Uint64(sum[:])
}

// draw picks two to four entries that go together.
func draw(seed uint64) plan {
	p := plan{name: fmt.Sprint("seed-", seed), death: []death{ofProcess, ofProcess, ofHost}[lot(seed, "death")%3]}
	p.features = fleet.DrawFeatures(seed)
	lots := map[*entry]uint64{}
	for _, e := range catalogue {
		lots[e] = lot(seed, e.name)
	}
	shuffled := slices.SortedFunc(slices.Values(playable()), func(a, b *entry) int { return cmp.Compare(lots[a], lots[b]) })
	count := 2 + int(lot(seed, "count")%3)
	used, harmed := use(0), false
	for _, e := range shuffled {
		if !e.harmless() && used&sound != 0 || harmed && e.uses&sound != 0 {
			continue
		}
		if e.uses&used == 0 && len(p.steps) < count {
			used, harmed = used|e.uses, harmed || !e.harmless()
			p.steps = append(p.steps, step{e, []string{candidate, follower}[lot(seed, "victim of "+e.name)%2]})
		}
	}
	slices.SortStableFunc(p.steps, func(a, b step) int { return a.turn() - b.turn() })
	return p
}

// parsePlan reads what plan.entries wrote.
func parsePlan(text string, end death) (plan, error) {
	p := plan{name: "entries", death: end}
	for word := range strings.SplitSeq(text, ",") {
		name, victim, _ := strings.Cut(word, "@")
		s := step{named(name), cmp.Or(victim, candidate)}
		if s.entry == nil || s.victim != candidate && s.victim != follower {
			return plan{}, fmt.Errorf("-entries %s: want an entry of the catalogue, and perhaps @%s or @%s", word, candidate, follower)
		}
		p.steps = append(p.steps, s)
	}
	slices.SortStableFunc(p.steps, func(a, b step) int { return a.turn() - b.turn() })
	return p, nil
}

func (p plan) entries() string {
	var words []string
	for _, s := range p.steps {
		words = append(words, s.name+"@"+s.victim)
	}
	return strings.Join(words, ",")
}

// repeat is the command that runs the plan again, even after the catalogue has changed.
func (p plan) repeat() string {
	command := fmt.Sprintf("ZERO_FLAVOR=%s ZERO_FEATURES=%s make healthy ENTRIES=%s DEATH=%s", flavor, p.features, p.entries(), p.death)
	if p.turns {
		command += fmt.Sprint(" TURNS=", len(p.steps))
	}
	return command
}

func TestDraw(t *testing.T) {
	drawn := map[string]bool{}
	for seed := range uint64(500) {
		p := draw(seed)
		again, err := parsePlan(p.entries(), p.death)
		if err != nil || !slices.Equal(again.steps, p.steps) || len(p.steps) < 2 {
			t.Fatalf("seed %d draws %s, which is read as %s: %v", seed, p.entries(), again.entries(), err)
		}
		for _, s := range p.steps {
			drawn[s.name] = true
		}
	}
	if len(drawn) != len(playable()) {
		t.Errorf("the seeds draw %d of %d entries", len(drawn), len(playable()))
	}
}
