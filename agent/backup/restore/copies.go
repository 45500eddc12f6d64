package restore

import (
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
)

// Break is a stretch that the archive lacks because a standby got a new copy of its source. It is no fault of the archive.
type Break struct {
	Time   time.Time `json:"time"`   // of the copy
	ToTime time.Time `json:"toTime"` // the earlier backups reach at least this far, with ToGTID as the target
	ToGTID string    `json:"toGtid"`
}

// noteGap judges a backup whose walk stops before the archive's end. A copy excuses that once a later backup is usable.
func (s *Survey) noteGap(c full.Catalog, line history.Path, m full.Manifest, w history.Progress) {
	gap := fmt.Sprintf("the binary logs have a gap after %q", w.Position)
	copied, found := c.CopyAfter(m.Ended, w.Position)
	if !found {
		s.Problems = append(s.Problems, gap)
		return
	}
	if base, _ := c.BaseOf(line, time.Time{}); w.Position.Covers(base.Set()) {
		s.Problems = append(s.Problems, fmt.Sprintf("%s, and no full backup has ended since the copy of the source at %s", gap, stamp(copied.Time)))
		return
	}
	to := latest(c, w)
	if to.Before(earliest(m)) {
		to = earliest(m)
	}
	s.Breaks = slices.DeleteFunc(s.Breaks, func(b Break) bool { return b.Time.Equal(copied.Time) })
	s.Breaks = append(s.Breaks, Break{Time: copied.Time, ToTime: to, ToGTID: w.Position.String()})
}

// warningsCopied names a copy that the restore passes although no gap shows it.
func (p plan) warningsCopied(w history.Progress) []string {
	copied, found := p.catalog.CopyWithin(p.base.Ended, p.base.Set(), w.Position)
	if !found || !p.target.Time.IsZero() && p.target.Time.Before(copied.Time) {
		return nil
	}
	return []string{fmt.Sprintf("a copy of the source replaced the group's data at %s, and this restore may use the earlier data: "+
		"where the two differed, the result may have the earlier rows", stamp(copied.Time))}
}
