package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/internal/clock"
	"github.com/zerokeeper/zero/agent/mysql"
)

// A summary is a folded Segment that has the GTIDs, times and sizes which a merge of its segments would have. Whatever shapes
// the history stays outside summaries, and so do its neighbours: a new writer or key, an incident, a gap, a wild timestamp.

const (
	// Together these two stay below the hour at which package history calls a timestamp wild.
	summarySpan = 30 * time.Minute // from a summary's earliest transaction to its latest
	summaryStep = 10 * time.Minute // between the timestamps of two neighbours

	replicaLead = 5 * time.Minute // by which the primary's clock may be ahead of a replica's
)

// Summary reports whether s is folded, and has the true times, sizes and number of transactions of its segments.
func (s Segment) Summary() bool { return s.summed > 0 }

// Count returns the number of stored segments that s stands for.
func (s Segment) Count() int {
	if s.fold != nil {
		return len(s.fold.spans)
	}
	return max(s.summed, 1)
}

// soleWriters names the one writer of each GTID domain. It returns "" for a segment that no summary may hide.
func (s Segment) soleWriters() string {
	if s.Incident || s.LostEvents || s.bare || s.fold != nil || s.LastTime.Sub(s.FirstTime) > summarySpan {
		return ""
	}
	var all []mysql.Origin
	if !s.MySQL() {
		all = writers(s.Before, s.After)
	} else if runs, _ := s.Runs(); len(runs) == 1 && !runs[0].Incident { // validated with the manifest
		all = []mysql.Origin{{Server: runs[0].Writer}}
	}
	lead := replicaLead
	for i, w := range all {
		if i > 0 && all[i-1].Domain == w.Domain {
			return ""
		}
		if w.Server == s.ServerID {
			lead = datingLead
		}
	}
	if len(all) == 0 || s.LastTime.Sub(s.Archived) > lead {
		return ""
	}
	return fmt.Sprint(all)
}

// leadsTo reports whether next directly follows s in one server's log, in the same file or in the next one.
func (s Segment) leadsTo(next Segment) bool {
	adjacent := s.Log == next.Log && s.To == next.From || s.Log != next.Log && next.From == 0
	return adjacent && s.After == next.Before && s.Server == next.Server && s.ServerID == next.ServerID && s.ServerUUID == next.ServerUUID &&
		s.Format == next.Format && s.Recipients == next.Recipients && next.FirstTime.Sub(s.LastTime).Abs() <= summaryStep
}

// uneventful tells for each segment whether both of its neighbours continue it with the same writers.
func uneventful(segments []Segment) []bool {
	inner, joined, previous := make([]bool, len(segments)), false, ""
	for i, s := range segments {
		who := s.soleWriters()
		joins := who != "" && who == previous && segments[i-1].leadsTo(s)
		if joined && joins {
			inner[i-1] = true
		}
		joined, previous = joins, who
	}
	return inner
}

// sumUp replaces the segments of one file that are marked in inner with summaries.
func sumUp(segments []Segment, inner []bool) (short []Segment) {
	for i, s := range segments {
		if inner[i] {
			s = s.asSummary()
		}
		if inner[i] && i > 0 && inner[i-1] {
			if both := short[len(short)-1].plus(s); both.LastTime.Sub(both.FirstTime) <= summarySpan {
				short[len(short)-1] = both
				continue
			}
		}
		short = append(short, s)
	}
	return slices.Clone(short) // without spare capacity
}

func (s Segment) asSummary() Segment {
	s.summed, s.SHA256 = s.Count(), ""
	if s.Clock != "" { // one wide window says that some timestamp is disputed
		s.Clock = clock.Windows{{From: s.From, To: s.To, By: s.Archived}}.String()
	}
	return s
}

// plus returns the summary of two adjacent summaries.
func (s Segment) plus(next Segment) Segment {
	earlier := func(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }
	later := func(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
	if s.MySQL() {
		a, _ := parseRun(s.Outline) // soleWriters has found one valid run in each
		b, _ := parseRun(next.Outline)
		s.Outline = Run{Set: a.Set.Union(b.Set), Writer: a.Writer, First: earlier(a.First, b.First), Last: later(a.Last, b.Last)}.String()
	}
	s.To, s.After, s.LastGTID, s.Clock = next.To, next.After, next.LastGTID, s.Clock+next.Clock
	s.FirstTime, s.LastTime, s.Archived = earlier(s.FirstTime, next.FirstTime), later(s.LastTime, next.LastTime), later(s.Archived, next.Archived)
	s.Transactions, s.Size, s.Stored, s.summed = s.Transactions+next.Transactions, s.Size+next.Size, s.Stored+next.Stored, s.summed+next.summed
	return s.asSummary()
}

// seal also sums up the ends of each file that the server's previous and next files continue without an event. Such a file is
// complete, because the next file begins with its last GTID state.
func seal(logs []*storedLog) {
	type border struct{ server, state string }
	ends, starts := map[border]*storedLog{}, map[border]*storedLog{}
	for _, l := range logs {
		if len(l.segments) > 0 {
			first, last := &l.segments[0], &l.segments[len(l.segments)-1]
			starts[border{first.Server, first.Before}], ends[border{last.Server, last.After}] = l, l
		}
	}
	for _, l := range logs {
		if !l.sound || l.sealed() {
			continue
		}
		first, last := l.segments[0], l.segments[len(l.segments)-1]
		before, after := ends[border{first.Server, first.Before}], starts[border{last.Server, last.After}]
		if before == nil || after == nil {
			continue
		}
		inner := uneventful(slices.Concat(before.segments[len(before.segments)-1:], l.segments, after.segments[:1]))
		if inner = inner[1 : len(inner)-1]; !slices.Contains(inner, false) {
			l.segments, l.indexed = sumUp(l.segments, inner), false
		}
	}
}
