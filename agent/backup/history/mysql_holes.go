package history

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
)

// findings is what the other servers' logs tell about a stretch.
type findings struct {
	// skipped precedes the stretch in another log, and the stretch's server lacked it. A reset of the server's GTIDs leaves such a hole.
	skipped  gtid.Set
	compared bool     // the writer's log has a copy, so skipped is complete
	uncopied gtid.Set // the server's own writes that no other log has
}

// hole is transactions that a server applied without those that precede them.
type hole struct{ applied, skipped gtid.Set }

// overlaps reports whether two stretches have a transaction in common, and not only a GTID.
func (s *stretch) overlaps(o *stretch) bool {
	return s.Writer == o.Writer && !s.First.After(o.Last) && !o.First.After(s.Last) && !s.Set.Intersect(o.Set).Empty()
}

// timeline finds the copies of a stretch.
type timeline struct {
	stretches []*stretch  // by their first commits
	latest    []time.Time // the last commit up to each stretch
}

func timelineOf(all [][]stretch) (t timeline) {
	for _, series := range all {
		for i := range series {
			t.stretches = append(t.stretches, &series[i])
		}
	}
	slices.SortFunc(t.stretches, func(a, b *stretch) int { return a.First.Compare(b.First) })
	var latest time.Time
	for _, s := range t.stretches {
		latest = later(latest, s.Last)
		t.latest = append(t.latest, latest)
	}
	return t
}

// maxOverlapping bounds the search for copies. Only a run that lasts for days, or has a wild time, begins that many runs earlier.
const maxOverlapping = 4096

// copies returns the stretches of other files that have one of the transactions of s.
func (t timeline) copies(s *stretch) (list []*stretch) {
	end := sort.Search(len(t.stretches), func(i int) bool { return t.stretches[i].First.After(s.Last) })
	start := sort.Search(end, func(i int) bool { return !t.stretches[i].First.Before(s.First) })
	for i := end - 1; i >= max(0, start-maxOverlapping) && !t.latest[i].Before(s.First); i-- {
		if o := t.stretches[i]; o.in.Log != s.in.Log && s.overlaps(o) {
			list = append(list, o)
		}
	}
	return list
}

// compare gives each stretch its findings.
func (l *logs) compare() {
	t := timelineOf(l.series)
	var uncopied gtid.Set
	for _, s := range t.stretches {
		l.logged = l.logged.Union(s.Set)
		if s.firsthand() {
			s.uncopied = s.Set
			for _, o := range t.copies(s) {
				s.uncopied = s.uncopied.Minus(o.Set)
			}
			uncopied = uncopied.Union(s.uncopied)
		}
	}
	for _, series := range l.series {
		var skipped gtid.Set
		for i := range series {
			s := &series[i]
			if !s.firsthand() {
				var known gtid.Set
				if known, s.compared = preceding(s, t.copies(s), uncopied); !s.compared {
					known = known.Union(skipped)
				}
				skipped = known
			}
			skipped = lacking(series, i, skipped, series[max(i-1, 0)].skipped)
			s.skipped = skipped
		}
	}
}

// preceding returns what the copies of a replica's stretch have before its end. The writer's own log decides, if it is among them.
// Another replica's log counts without the uncopied transactions, which may be errant.
func preceding(s *stretch, copies []*stretch, uncopied gtid.Set) (set gtid.Set, firsthand bool) {
	firsthand = slices.ContainsFunc(copies, func(o *stretch) bool { return o.firsthand() })
	lower := upTo(s.Set)
	for _, o := range copies {
		if o.firsthand() == firsthand {
			set = set.Union(o.parent).Union(o.Set.Intersect(lower))
		}
	}
	if !firsthand {
		set = set.Minus(uncopied)
	}
	return set, firsthand
}

// lacking returns the part of due that a series lacks after its stretch i. open is the result for the stretch before.
// Parallel appliers may commit out of order, so a sound log has until its next stretch to close a hole.
func lacking(series []stretch, i int, due, open gtid.Set) gtid.Set {
	s := series[i]
	due = due.Minus(s.parent).Minus(s.Set)
	if i > 0 && i+1 < len(series) && s.Set.Covers(open) {
		due = due.Minus(series[i+1].Set)
	}
	return due
}

// upTo adds the lower numbers to a set.
func upTo(set gtid.Set) gtid.Set { return widen(set, func(r *gtid.Range) { r.First = 1 }) }

// onward adds the higher numbers to a set.
func onward(set gtid.Set) gtid.Set {
	return widen(set, func(r *gtid.Range) { r.Last = math.MaxInt64 })
}

func widen(set gtid.Set, change func(*gtid.Range)) gtid.Set {
	ranges := slices.Collect(set.Ranges())
	for i := range ranges {
		change(&ranges[i])
	}
	return gtid.MySQLOf(ranges...)
}

// usableParts returns the parts of a series that may supply the path, and notes the holes.
// A replica's log with a hole does not tell where its transactions belong, so they only show how far the archive goes.
func (p *mysqlPath) usableParts(series []stretch) (parts []part) {
	var numbers gtid.Set // without the writer's log, a lower number counts as an earlier transaction
	final := series[len(series)-1].after()
	for i, s := range series {
		at := part{stretch: s, share: s.Set.Intersect(p.whole), lacks: s.skipped.Intersect(p.whole)}
		if !at.share.Equal(s.Set) {
			p.lost = p.lost.Union(s.Set.Minus(p.whole))
		}
		if s.compared || s.firsthand() {
			numbers = gtid.Set{}
		} else {
			numbers = lacking(series, i, numbers.Union(upTo(at.share).Intersect(p.whole)), numbers)
		}
		if at.share.Err() != nil || at.share.Empty() {
			continue
		}
		if never := at.lacks.Minus(final).Intersect(p.logs.logged); !never.Empty() {
			p.holes = append(p.holes, hole{at.share, never.Minus(onward(at.share))})
		}
		if s.firsthand() || at.lacks.Empty() && numbers.Empty() {
			parts = append(parts, at)
		} else {
			p.stranded = p.stranded.Union(at.share).Union(at.lacks).Union(numbers)
		}
	}
	return parts
}

// hasHole reports whether pos comes from a server that applied transactions without their predecessors. Its data is then
// not what pos says.
func (p *mysqlPath) hasHole(pos gtid.Set) bool {
	return slices.ContainsFunc(p.holes, func(h hole) bool { return !pos.Intersect(h.applied).Empty() && !pos.Covers(h.skipped) })
}

// upToDate returns, in the order of time, the parts whose server had the whole path so far when the part began. Only such
// a part proves that a transaction which it lacks was lost. A write on a lagging replica proves nothing, and shows by the
// older commits that follow it in the log.
func upToDate(parts []part) (list []part) {
	for _, at := range slices.Backward(parts) {
		if at.lacks.Empty() && (len(list) == 0 || !at.First.After(list[len(list)-1].First)) {
			list = append(list, at)
		}
	}
	slices.Reverse(list)
	return list
}

// reused returns the uncopied writes of a part whose GTIDs a higher source had before their commits.
// A server that is reset, or restored from an old image, gives its next writes such GTIDs.
func (src source) reused(lessTrusted part) gtid.Set {
	if lessTrusted.uncopied.Empty() {
		return gtid.Set{}
	}
	n := sort.Search(len(src.upToDate), func(n int) bool { return !src.upToDate[n].First.Before(lessTrusted.First) })
	if n == 0 {
		return gtid.Set{}
	}
	earlier := src.upToDate[n-1]
	if earlier.Last.Before(lessTrusted.First) {
		return lessTrusted.uncopied.Intersect(earlier.after())
	}
	return lessTrusted.uncopied.Intersect(earlier.parent)
}

// settled returns the GTIDs that the marked primary had when its oldest file began, and that the archive knew by then.
// No later write has a right to them.
func (l *logs) settled(m Mark) (set gtid.Set) {
	for _, series := range l.series {
		for _, s := range slices.Backward(series) {
			if s.Last.Before(m.Began) {
				set = set.Union(s.after())
				break
			}
		}
	}
	for _, s := range l.sightings {
		if s.Time.Before(m.Began) {
			set = set.Union(setOf(s.State))
		}
	}
	return set.Intersect(setOf(m.Purged))
}

// inPrimaryLog returns the transactions of a part that the primary's log has too.
func (p *mysqlPath) inPrimaryLog(lessTrusted part) (set gtid.Set) {
	for _, src := range p.sources {
		for i := 0; src.primary && i < len(src.parts); i++ {
			if at := &src.parts[i]; at.overlaps(&lessTrusted.stretch) {
				set = set.Union(at.share)
			}
		}
	}
	return set
}
