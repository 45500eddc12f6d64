package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"time"
)

// Part is one of Of equal parts of a matrix, counted from 1. The zero value is the whole. Part is a flag.Value.
type Part struct{ Number, Of int }

// String is the part as in "2/6".
func (p Part) String() string { return fmt.Sprintf("%d/%d", max(p.Number, 1), max(p.Of, 1)) }

// Set reads a part such as "2/6".
func (p *Part) Set(text string) error {
	var read Part
	if _, err := fmt.Sscanf(text, "%d/%d", &read.Number, &read.Of); err != nil || read.String() != text || read.Number > read.Of {
		return fmt.Errorf("%q is no part: write 2/6 for the second of six", text)
	}
	*p = read
	return nil
}

// PartOf returns every Of-th case, so that the parts cost about the same. No seed changes a part.
func PartOf[Case any](p Part, all []Case) (some []Case) {
	for i := max(p.Number, 1) - 1; i < len(all); i += max(p.Of, 1) {
		some = append(some, all[i])
	}
	return some
}

// chosen returns the cases of the matrix that the options select for one lane, in the seed's order.
func (o Options) chosen(lane Part) []strike {
	all := named(PartOf(o.Part, matrix()), o.Cases)
	if len(all) >= lane.Of { // otherwise every lane plays them
		all = PartOf(lane, all)
	}
	rand.New(rand.NewPCG(o.Seed, 0x68f)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// named returns the cases whose names match. nil matches all.
func named(all []strike, names *regexp.Regexp) []strike {
	return slices.DeleteFunc(all, func(s strike) bool { return names != nil && !names.MatchString(s.String()) })
}

// CaseOutcome says how far a case got. The checkers of the history judge the whole run, not a case.
type CaseOutcome string

// The outcomes.
const (
	CasePassed     CaseOutcome = "passed"      // the victim was struck, the switch ended and the fleet recovered
	CaseFailed     CaseOutcome = "failed"      // the run's problems say why
	CaseNotReached CaseOutcome = "not reached" // no switch came to the point
	CaseNotPlayed  CaseOutcome = "not played"  // the run ended earlier
)

// Case is the record of one case of a matrix.
type Case struct {
	Name    string      `json:"name"`
	Outcome CaseOutcome `json:"outcome"`
	Struck  bool        `json:"struck"`
	Switch  string      `json:"switch,omitempty"`  // the state in which the switch ended
	BeganMS int64       `json:"beganMs,omitempty"` // on the run's clock
	EndedMS int64       `json:"endedMs,omitempty"` // from the strike to the switch's end
	TookMS  int64       `json:"tookMs,omitempty"`  // until the fleet was healthy again
}

// playStrikes plays all cases, or as many as fit in the run's Duration. It goes on after a failed case if the fleet has recovered.
// Otherwise the remaining cases are left to a new fleet, because they would only repeat the failure.
func (r *Run) playStrikes(ctx context.Context, all []strike) error {
	if r.left != nil {
		all = r.left
	}
	if len(all) == 0 {
		return fmt.Errorf("no case is selected: a case has a name such as %q", matrix()[0])
	}
	if r.Data.onMySQL() { // a crashed MySQL shows rows that no replica has
		r.readers = r.Data.startReaders(ctx)
		defer r.readers.stop()
	}
	g := &striking{Run: r, draw: rand.New(rand.NewPCG(r.Seed, 0x685))}
	for _, s := range all {
		r.cases = append(r.cases, Case{Name: s.String(), Outcome: CaseNotPlayed})
	}
	played := 0
	for ; played < len(all) && !r.Data.disorder && (r.Duration == 0 || r.Timeline.Since() < r.Duration); played++ {
		g.playCase(ctx, all[played], &r.cases[played])
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	if r.Data.disorder {
		r.unplayed = all[played:]
	}
	r.Stat("leader_struck_to_end_ms", spread(g.ended))
	r.Stat("other_struck_to_end_ms", spread(g.other))
	return nil
}

// playCase plays a case until its point is reached. A switch misses a point if the leadership moves, or if it needs no such order.
func (g *striking) playCase(ctx context.Context, s strike, record *Case) {
	began, problems := g.Timeline.Since(), g.problemCount()
	g.record = record
	for try := 0; try < tries && !record.Struck && !g.Data.disorder && ctx.Err() == nil; try++ {
		var err error
		if record.Struck, err = g.play(ctx, s); err != nil {
			g.worse(Failed, "%s: %v", s, err)
			g.Data.disorder = true
		}
	}
	record.BeganMS, record.TookMS = began.Milliseconds(), (g.Timeline.Since() - began).Milliseconds()
	switch {
	case g.problemCount() > problems:
		record.Outcome = CaseFailed
	case record.Struck:
		record.Outcome = CasePassed
	default:
		record.Outcome = CaseNotReached
		if s.victim == hitLeader || g.Scenario.Longer { // the smoke run's other cases are only a sample
			g.worse(Void, "%s: nobody came to that point in %d switches", s, tries)
		}
	}
}

func (r *Run) problemCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.problems)
}

// continued returns the options for a new fleet that plays what a run has left. ok is false if no case or no time is left.
func (o Options) continued(after Result) (_ Options, ok bool) {
	o.left = after.unplayed
	if o.Duration == 0 {
		return o, len(o.left) > 0
	}
	o.Duration -= time.Duration(after.Seconds * float64(time.Second))
	return o, len(o.left) > 0 && o.Duration > 0
}

// countCases describes the outcomes of all cases. It returns "" if the runs had none.
func countCases(results []Result) string {
	count := map[CaseOutcome]int{}
	all := 0
	for _, r := range results {
		for _, c := range r.Cases {
			count[c.Outcome]++
			all++
		}
	}
	if all == 0 {
		return ""
	}
	return fmt.Sprintf("%d cases: %d passed, %d failed, %d not reached, %d not played\n",
		all, count[CasePassed], count[CaseFailed], count[CaseNotReached], count[CaseNotPlayed])
}
