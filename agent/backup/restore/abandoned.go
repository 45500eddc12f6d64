package restore

import (
	"errors"
	"fmt"
	"maps"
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
		end := r.Abandoned.Position()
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
	return p.target.GTID != nil &&
		slices.ContainsFunc(p.catalog.Rewinds(), func(r history.Rewind) bool { return maps.Equal(r.Abandoned.Position(), p.target.GTID) })
}

// warningsRewound explains a target time at which the group had a history that it abandoned later.
func (p plan) warningsRewound(w history.Walk) (list []string) {
	for _, r := range p.catalog.Rewinds() {
		if at := stamp(r.Abandoned.Time); w.Next.GTID.Server == r.Writer && r.Abandoned.Position().String() != r.To {
			list = append(list, fmt.Sprintf("the result is the point to which the group was rewound at %s; add --as-of %[1]s for the history that it abandoned", at))
		}
	}
	return list
}
