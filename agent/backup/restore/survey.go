package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/internal/parallel"
	"github.com/zerokeeper/zero/transport/gtid"
)

// standstill is how long continuous mode may archive nothing before a survey complains.
const standstill = time.Minute

// surveyors is how many backups or snapshots a survey looks at together.
const surveyors = 8

// Survey says what a storage can restore.
type Survey struct {
	Backups  []Window     `json:"backups"` // oldest first
	Segments int          `json:"segments"`
	Stored   int64        `json:"stored"` // bytes of the segments
	Primary  history.Mark `json:"primary,omitzero"`
	Branches []string     `json:"lostBranches"` // their last GTIDs
	Problems []string     `json:"problems"`

	Abandoned []Abandoned `json:"abandoned,omitempty"` // by rewinds, oldest first
	Breaks    []Break     `json:"breaks,omitempty"`    // by a standby's copies, oldest first

	Verified *Objects `json:"verified,omitempty"` // what a narrowed verification has downloaded

	Encryption *Encryption `json:"encryption,omitempty"` // nil: everything is plain text
}

// Window is a full backup with the targets that it serves.
type Window struct {
	full.Manifest
	Lost     bool      `json:"lost"` // the backup is not known to be on the surviving branch
	FromTime time.Time `json:"fromTime"`
	ToTime   time.Time `json:"toTime,omitzero"` // zero: no time can be proved
	ToGTID   string    `json:"toGtid"`
}

// Reached returns the latest target time that any backup serves, or zero.
func (s Survey) Reached() (latest time.Time) {
	for _, w := range s.Backups {
		if w.ToTime.After(latest) {
			latest = w.ToTime
		}
	}
	return latest
}

// List surveys a storage by its index and manifests, and by the names of the other objects.
func List(ctx context.Context, a backup.Archive) (Survey, error) {
	c, err := full.Overview(ctx, a, backup.Reading{}, time.Time{})
	if err != nil {
		return Survey{}, err
	}
	if err := c.DropAbsent(ctx); err != nil {
		return Survey{}, err
	}
	s := survey(c)
	lacking := make([]error, len(s.Backups))
	if err := parallel.Each(ctx, len(s.Backups), surveyors, func(ctx context.Context, i int) error {
		check := s.Backups[i].Glance
		if i == len(s.Backups)-1 {
			check = s.Backups[i].Present
		}
		if lacking[i] = check(ctx, a); full.Unusable(lacking[i]) {
			return nil
		}
		return lacking[i]
	}); err != nil {
		return Survey{}, err
	}
	for i, err := range lacking {
		if err != nil {
			s.Backups[i].ToTime, s.Problems = time.Time{}, append(s.Problems, err.Error())
		}
	}
	s.Encryption, err = encryptionOf(ctx, c)
	return s, err
}

func survey(c full.Catalog) Survey {
	line, others, err := c.Survivor()
	s := Survey{Backups: []Window{}, Primary: c.Mark, Branches: append([]string{}, others...), Problems: []string{}}
	for _, segment := range c.Segments {
		s.Segments, s.Stored = s.Segments+segment.Count(), s.Stored+segment.Stored
	}
	for _, err := range append(slices.Clip(c.Damage), err) {
		if err != nil {
			s.Problems = append(s.Problems, err.Error())
		}
	}
	if base, ok := c.BaseOf(line, time.Time{}); base.Incomplete() != "" {
		s.Problems = append(s.Problems, base.Incomplete())
	} else if !ok {
		s.Problems = append(s.Problems, fmt.Sprintf("%s has no usable full backup of host group %s", c.Archive.Store, c.Archive.Group))
	}
	if base, _ := c.BaseOf(line, time.Time{}); base.Doubt != "" {
		if sound, ok := c.Sound().BaseOf(line, time.Time{}); !ok || !line.Reach(sound.Set()).Position.Covers(base.Set()) {
			s.Problems = append(s.Problems, "only a backup that may have wrong rows reaches the present: take a new full backup")
		}
	}
	end := line.End()
	if m := c.Mark; !m.Archived.IsZero() && m.Time.Sub(m.Archived) > standstill && !end.Covers(m.Set()) {
		s.Problems = append(s.Problems, fmt.Sprintf("the continuous archive has stood still since %s: it ends at %q, and the primary is at %q",
			m.Archived.Format(time.RFC3339), line.Archived(), m.Set()))
	}
	reach, incidents := reacher(line), line.Incidents()
	for _, m := range c.Backups {
		window := Window{Manifest: m, Lost: !line.Passes(m.Set(), m.Ended), FromTime: earliest(m), ToGTID: m.GTID}
		if !window.Lost {
			w := reach(m.Set())
			if !w.Position.Covers(end) {
				s.noteGap(c, line, m, w)
			}
			to := latest(c, w)
			for _, incident := range incidents {
				if (plan{base: m}).crosses(incident, w.Position) {
					w.Position, to = incident.Position(), incident.Time
					s.Problems = append(s.Problems, incident.Err().Error())
				}
			}
			window.ToGTID = w.Position.String()
			if !to.Before(window.FromTime) {
				window.ToTime = to
			}
		}
		s.Backups = append(s.Backups, window)
	}
	s.surveyRewinds(c)
	s.Problems = slices.Compact(s.Problems)
	return s
}

// reacher returns line.Reach for a series of backups. A backup inside the previous walk ends where that walk did,
// so a survey walks the segments once, and not once for each backup.
func reacher(line history.Path) func(gtid.Set) history.Progress {
	var start *gtid.Set
	var w history.Progress
	return func(from gtid.Set) history.Progress {
		switch {
		case start == nil || !from.Covers(*start) || !w.Position.Covers(from):
			start, w = &from, line.Reach(from)
		case from.Covers(w.Position):
			return history.Progress{Position: from}
		}
		return w
	}
}
