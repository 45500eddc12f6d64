package notify

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const lookEvery = 500 * time.Millisecond

// level says how bad an incident is. The numbers are stored.
type level = uint8

const (
	harmless level = iota
	warning
	urgent
	writesStopped
)

// lastsAfter is how long a trouble must have had a level, or a worse one, before anybody is told.
var lastsAfter = [...]time.Duration{warning: time.Minute, urgent: 15 * time.Second}

// trouble is the recent past of one incident key.
type trouble struct {
	finding.Incident       // at the last look
	level            level // at the last look
	since            time.Time
	// held rises with each look that finds the level, and falls with each other. A trouble that comes and goes thus
	// lasts only if it is there most of the time.
	held [len(lastsAfter)]time.Duration
}

// lasting returns the worst level that the trouble has now, and has had for long enough.
func (t trouble) lasting() level {
	l := t.level
	for t.held[l] < lastsAfter[l] {
		l--
	}
	return l
}

// fill returns a trouble's held after one more look.
func fill(found bool, held, limit time.Duration) time.Duration {
	if found {
		return min(held+lookEvery, limit)
	}
	return max(held-lookEvery, 0)
}

func byWeight(a, b trouble) int {
	weight := func(t trouble) level {
		if t.StopsWrites {
			return writesStopped
		}
		return t.level
	}
	return cmp.Or(cmp.Compare(weight(b), weight(a)), b.since.Compare(a.since))
}

func (t trouble) all() []api.Finding { return append([]api.Finding{t.Cause}, t.Consequences...) }

func (t trouble) has(match func(api.Finding) bool) bool { return slices.ContainsFunc(t.all(), match) }

// withKinds adds the kinds of the trouble's findings, except those of notes.
func (t trouble) withKinds(kinds []string) []string {
	for _, f := range t.all() {
		if f.Severity != api.SeverityNote && !slices.Contains(kinds, f.Kind) {
			kinds = append(slices.Clip(kinds), f.Kind)
		}
	}
	return kinds
}

// unrelatedAfter is how much later than a warning another must begin to be no part of it.
const unrelatedAfter = 10 * time.Minute

// addition finds a lasting warning that has joined an old one. They share a key only because they are on one host.
func (t trouble) addition(row fsm.Incident, now time.Time) (_ api.Finding, found bool) {
	known := func(f api.Finding) bool { return slices.Contains(row.Kinds, f.Kind) }
	if t.level != warning || !t.has(known) {
		return api.Finding{}, false
	}
	for _, f := range t.all() {
		later := !f.OrEarlier && f.Since.Sub(time.Unix(0, row.Since)) >= unrelatedAfter
		if f.Severity == api.SeverityWarning && !known(f) && later && now.Sub(f.Since) >= lastsAfter[warning] {
			return f, true
		}
	}
	return api.Finding{}, false
}

func levelOf(in finding.Incident) level {
	switch {
	case in.Severity == api.SeverityNote:
		return harmless
	case in.Severity == api.SeverityCritical:
		return urgent
	}
	return warning
}

// troubles are by incident key.
type troubles map[string]trouble

// after returns the troubles after one more look.
func (before troubles) after(findings []api.Finding, now time.Time) troubles {
	next := troubles{}
	for key, t := range before {
		if t.held[warning] > 0 {
			next[key] = trouble{since: t.since, held: t.held}
		}
	}
	for _, in := range slices.Backward(finding.Incidents(findings)) { // the worst of a key stays
		t, known := next[in.Key]
		if !known {
			t.since = now
		}
		t.Incident, t.level = in, levelOf(in)
		next[in.Key] = t
	}
	for key, t := range next {
		for l := warning; l <= urgent; l++ {
			t.held[l] = fill(l <= t.level, t.held[l], lastsAfter[l])
		}
		next[key] = t
	}
	return next
}
