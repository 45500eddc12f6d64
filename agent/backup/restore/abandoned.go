package restore

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
)

// Abandoned is a history that a rewind gave up.
type Abandoned struct {
	Time  time.Time `json:"time"`   // of the fence; as Target.AsOf it selects this history
	After string    `json:"after"`  // the position to which the group returned
	End   string    `json:"toGtid"` // the last position of this history
}

// surveyRewinds adds the abandoned histories whose backups have not expired.
func (s *Survey) surveyRewinds(c full.Catalog) {
	for _, r := range c.Rewinds() {
		end := r.Abandoned.Set()
		_, err := reaches(c, end)
		if errors.Is(err, ErrNoBackup) {
			continue
		}
		s.Abandoned = append(s.Abandoned, Abandoned{Time: r.Abandoned.Time, After: r.To, End: end.String()})
		if err != nil {
			s.Problems = append(s.Problems, fmt.Sprintf("the history that was abandoned at %s is incomplete: %v", stamp(r.Abandoned.Time), err))
		}
	}
}

// endsAbandoned reports whether the target is the last position of an abandoned history.
func (p plan) endsAbandoned() bool {
	position, named := p.target.position()
	return named && slices.ContainsFunc(p.catalog.Rewinds(), func(r history.Rewind) bool { return r.Abandoned.Set().Equal(position) })
}

// replayRange describes the way to the end of a walk, whose transactions are in file.
func (p plan) replayRange(w history.Progress, file string) replayRange {
	c := replayRange{from: p.base.Set(), to: w.Position, transactions: w.Transactions, file: file}
	for _, r := range p.catalog.Rewinds() {
		if r.Origin != "" && c.to.Covers(r.Opening()) {
			c.unlogged = c.unlogged.Union(r.Opening().Minus(c.from))
		}
	}
	return c
}

// warningsRewound explains a target time at which the group had a history that it abandoned later.
func (p plan) warningsRewound(w history.Progress) (list []string) {
	for _, r := range p.catalog.Rewinds() {
		opened := r.Origin != "" && w.Position.Covers(r.Opening()) && !p.target.Time.IsZero() && !p.target.Time.After(r.Abandoned.Time)
		begins := w.Next.GTID.Server == r.Writer || opened
		if at := stamp(r.Abandoned.Time); begins && r.Abandoned.Set().String() != r.To {
			list = append(list, fmt.Sprintf("the result is the point to which the group was restored in place at %s; add --as-of %[1]s for the history that it abandoned", at))
		}
	}
	return list
}
