package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/transport/gtid"
)

// logs holds the binary logs of a MySQL archive.
type logs struct {
	tree      *Tree
	series    [][]stretch // each is one server's log, without a reset or a rebuild
	logged    gtid.Set    // every GTID that some archived log has
	sightings []Sighting
	absent    map[*backup.Segment]bool
}

// stretch is consecutive transactions of one writer in one archived segment. A replica's segment with A:4-5 and B:1-2 has
// two.
type stretch struct {
	backup.Run
	in     *backup.Segment
	parent gtid.Set // what the segment's server had before the run
	findings
}

func (s stretch) after() gtid.Set { return s.parent.Union(s.Set) }

// firsthand reports whether the stretch is from its writer's own log, and not a replica's copy.
func (s stretch) firsthand() bool { return s.Writer == s.in.ServerID }

// setOf takes text that was validated when its manifest was read.
func setOf(text string) gtid.Set {
	set, _ := gtid.ParseState(text)
	return set
}

func stretchesOf(s *backup.Segment) (list []stretch) {
	runs, _ := s.Runs() // validated with the manifest
	parent := setOf(s.Before)
	for _, r := range runs {
		list = append(list, stretch{Run: r, in: s, parent: parent})
		parent = parent.Union(r.Set)
	}
	return list
}

// isMySQL tells the archive's flavour. It refuses an archive with both.
func (t *Tree) isMySQL(sightings []Sighting) (bool, error) {
	var mariaDB, mySQL bool
	for _, s := range t.Segments {
		mariaDB, mySQL = mariaDB || !s.MySQL(), mySQL || s.MySQL()
	}
	for _, s := range append(slices.Clip(sightings), Sighting{State: t.Mark.State}) {
		state := setOf(s.State)
		mariaDB, mySQL = mariaDB || state.IsMariaDB(), mySQL || state.IsMySQL()
	}
	if mySQL = mySQL || t.Mark.ServerUUID != ""; mySQL && mariaDB {
		return false, fmt.Errorf("%w, but that of host group %s in %s has both MariaDB's and MySQL's transactions: "+
			"move the objects of one flavour to another prefix", ErrFlavor, t.archive.Group, t.archive.Store)
	}
	return mySQL, nil
}

// findLogs sorts the segments that begin by asOf into series, and drops the others.
func (t *Tree) findLogs(sightings []Sighting, asOf time.Time) {
	t.Segments = slices.DeleteFunc(t.Segments, func(s backup.Segment) bool {
		return !asOf.IsZero() && s.FirstTime.Truncate(time.Second).After(asOf)
	})
	var files [][]stretch
	for i := range t.Segments { // ordered by file and offset
		if i == 0 || t.Segments[i].Log != t.Segments[i-1].Log {
			files = append(files, nil)
		}
		files[len(files)-1] = append(files[len(files)-1], stretchesOf(&t.Segments[i])...)
	}
	files = slices.DeleteFunc(files, func(file []stretch) bool { return len(file) == 0 })
	// Sort by the size of the GTID set, which only grows. The date in a file's name is unreliable, because a session can set it.
	slices.SortStableFunc(files, func(a, b []stretch) int { return cmp.Compare(a[0].parent.Count(), b[0].parent.Count()) })
	t.logs = &logs{tree: t, sightings: sightings, absent: map[*backup.Segment]bool{}}
	ends := map[[2]string]int{} // a series by its server's UUID and its last set
	for _, file := range files {
		uuid := file[0].in.ServerUUID
		start := [2]string{uuid, file[0].parent.String()}
		i, continues := ends[start]
		delete(ends, start)
		if !continues {
			i, t.logs.series = len(t.logs.series), append(t.logs.series, nil)
		}
		t.logs.series[i] = append(t.logs.series[i], file...)
		ends[[2]string{uuid, file[len(file)-1].after().String()}] = i
	}
	t.logs.compare()
}

func (l *logs) all(yield func(stretch) bool) {
	for _, series := range l.series {
		for _, s := range series {
			if !yield(s) {
				return
			}
		}
	}
}

// knowsServer reports whether the archive knows of the server with that UUID.
func (l *logs) knowsServer(uuid string) bool {
	for _, series := range l.series {
		if last := series[len(series)-1]; last.in.ServerUUID == uuid || !last.after().From(uuid).Empty() {
			return true
		}
	}
	return l.tree.Mark.ServerUUID == uuid || !l.tree.Mark.Set().From(uuid).Empty()
}

// inferMark replaces a missing mark with the server that wrote last.
func (l *logs) inferMark() (m Mark) {
	var newest stretch
	for s := range l.all {
		if newest.in == nil || s.Last.After(newest.Last) || s.Last.Equal(newest.Last) && s.firsthand() {
			newest = s
		}
	}
	if newest.in != nil {
		own := stretch{parent: newest.parent.Without(newest.in.ServerUUID), Run: newest.Run} // a replica's own writes may be errant
		for s := range l.all {
			if s.Writer == newest.Writer && s.firsthand() && (own.in == nil || s.Last.After(own.Last)) {
				own = s
			}
		}
		m = (Mark{ServerID: newest.Writer})
		if own.in != nil {
			m.ServerUUID = own.in.ServerUUID
		} else {
			own.parent = own.parent.Union(l.withoutUnreplicated(newest.parent))
		}
		m.State = own.after().String()
	}
	for _, s := range l.sightings {
		if setOf(s.State).Covers(m.Set()) {
			m.State = s.State
		}
	}
	return m
}

// withoutUnreplicated returns set without the transactions that only their writer's log has, because those may be errant.
func (l *logs) withoutUnreplicated(set gtid.Set) gtid.Set {
	var own, copied gtid.Set
	for s := range l.all {
		if s.firsthand() {
			own = own.Union(s.Set)
		} else {
			copied = copied.Union(s.Set)
		}
	}
	return set.Minus(own.Minus(copied))
}

// tip returns the marked set, with what the marked server has written since.
func (l *logs) tip(m Mark) gtid.Set {
	if m.Follows {
		return l.followedTip(m)
	}
	marked := m.Set()
	tip := marked
	for s := range l.all {
		if s.Writer != m.ServerID || s.in.Archived.Before(m.Time) || !s.after().Covers(marked) {
			continue
		}
		if s.in.ServerUUID == m.ServerUUID {
			tip = tip.Union(s.after())
		} else { // a replica may have errant transactions
			tip = tip.Union(s.Set).Union(s.parent.From(m.ServerUUID))
		}
	}
	for _, s := range l.sightings {
		if state := setOf(s.State); !s.Time.Before(m.Time) && state.Covers(marked) {
			tip = tip.Union(state.From(m.ServerUUID))
		}
	}
	return tip
}

// followedTip is tip at a standby. Only what its replicas have written themselves does not continue the mark.
func (l *logs) followedTip(m Mark) gtid.Set {
	marked, since := m.Set(), gtid.Set{}
	for s := range l.all {
		if !s.in.Archived.Before(m.Time) && s.after().Covers(marked) {
			since = since.Union(s.after())
		}
	}
	for _, s := range l.sightings {
		if state := setOf(s.State); !s.Time.Before(m.Time) && state.Covers(marked) {
			since = since.Union(state)
		}
	}
	for _, series := range l.series {
		if uuid := series[0].in.ServerUUID; uuid != m.ServerUUID {
			since = since.Without(uuid)
		}
	}
	return marked.Union(since)
}

// surviving returns the path to the confirmed primary's last transaction.
func (l *logs) surviving() *mysqlPath {
	m := l.tree.Mark
	if m.Time.IsZero() {
		m = l.inferMark()
	}
	return l.path(l.tip(m), m)
}

// pathTo returns the surviving path up to tip. If that path lacks a part of tip, tip alone names the transactions.
func (l *logs) pathTo(tip gtid.Set) *mysqlPath {
	p := l.surviving()
	if !p.whole.Covers(tip) {
		return l.path(tip, Mark{State: tip.String()})
	}
	p.tip = tip
	return p
}

// survivor returns the surviving path, and the tips of the branches that it leaves out. A branch that began before the
// mark is lost, because the primary was confirmed without it. A later branch may be that of a newer primary, and causes
// ErrBranches.
func (l *logs) survivor() (_ Path, others []string, err error) {
	p := l.surviving()
	explained := p.tip
	for _, r := range l.tree.Rewinds() {
		explained = explained.Union(r.Abandoned.Set())
	}
	type branch struct {
		tip, lost gtid.Set
		refuted   bool
	}
	var branches []branch
	note := func(tip gtid.Set, began time.Time) {
		b := branch{tip, tip.Minus(explained), began.Before(l.tree.Mark.Time)}
		if b.lost.Empty() {
			return
		}
		i := slices.IndexFunc(branches, func(o branch) bool { return !o.lost.Intersect(b.lost).Empty() })
		if i < 0 {
			branches = append(branches, b)
			return
		}
		b.refuted = b.refuted || branches[i].refuted
		if branches[i].lost.Covers(b.lost) {
			b.tip, b.lost = branches[i].tip, branches[i].lost
		}
		branches[i] = b
	}
	for s := range l.all {
		if !explained.Covers(s.Set) {
			note(s.after(), s.First)
		}
	}
	for _, s := range l.sightings {
		note(setOf(s.State), s.Time)
	}
	for _, b := range branches {
		others = append(others, b.tip.String())
	}
	slices.Sort(others)
	if slices.ContainsFunc(branches, func(b branch) bool { return !b.refuted }) {
		err = fmt.Errorf("%w, and no primary was confirmed since they parted: choose %s or %s with --to-gtid", ErrBranches, p.tip, strings.Join(others, " or "))
	}
	return p, others, err
}
