package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Tree holds all branches of an archive.
type Tree struct {
	Mark     Mark // zero: no primary was confirmed
	Segments []backup.Segment
	Damage   []error // of the objects that were found unreadable so far

	archive backup.Archive
	pieces  []piece
	reigns  []reign
	rewinds []rewind
	reused  []time.Time // when a server began to write its sequence numbers again

	logs *logs // takes the place of the fields above on MySQL; nil on MariaDB

	recorded []Rewind     // oldest first, including those that were undone
	copies   []SourceCopy // oldest first
}

// Sighting is a server's valid GTID state at some time, such as the end of a full backup.
type Sighting struct {
	State string
	Time  time.Time
}

// reign says that last's server wrote all of its domain after since, up to last. The root is the zero GTID.
type reign struct {
	since, last   mysql.GTID
	written, seen time.Time // when last was written at the latest, and when the storage learned of it
}

// run is a part of a reign that one segment holds.
type run struct {
	reign
	parent mysql.GTID // precedes the first transaction
	first  uint64
	began  time.Time
	dated  time.Time // the latest credible timestamp; zero if there is none
}

func (r run) holds(g mysql.GTID) bool {
	return origin(g) == origin(r.last) && r.first <= g.Seq && g.Seq <= r.last.Seq
}

// piece is a segment with transactions.
type piece struct {
	*backup.Segment
	before mysql.GTIDPos
	runs   []run
	floor  time.Time // a credible timestamp of an earlier transaction; zero if none is known
}

// rewind says that a server began at some time to reuse its sequence numbers above to.Seq. A restored server does that.
type rewind struct {
	to mysql.GTID
	at time.Time
}

func (w rewind) voids(g mysql.GTID, written time.Time) bool {
	return origin(g) == origin(w.to) && g.Seq > w.to.Seq && written.Before(w.at)
}

// Damaged reports whether err blames an object, and not the way to the storage.
func Damaged(err error) bool {
	return errors.Is(err, store.ErrCorrupt) || errors.Is(err, store.ErrNotFound) ||
		errors.Is(err, binlog.ErrCorrupt) || errors.Is(err, binlog.ErrTruncated)
}

// Load reads the archive's manifests, and the few segments in which the writing server changes or a timestamp is wild.
// It ignores the segments that begin after asOf, and a later mark. The zero time is no limit.
func Load(ctx context.Context, a backup.Archive, sightings []Sighting, asOf time.Time) (*Tree, error) {
	return load(ctx, a, a.Segments, sightings, asOf)
}

func load(ctx context.Context, a backup.Archive, list func(context.Context) ([]backup.Segment, error), sightings []Sighting, asOf time.Time) (*Tree, error) {
	t := &Tree{archive: a}
	var err error
	if t.Mark, err = readMark(ctx, a); !t.Survives(err) {
		return nil, err
	}
	if t.Segments, err = list(ctx); !t.Survives(err) {
		return nil, err
	}
	if !asOf.IsZero() && t.Mark.Time.After(asOf) {
		t.Mark = Mark{}
	}
	if err := t.readRewinds(ctx, asOf); err != nil {
		return nil, err
	}
	if err := t.readCopies(ctx, asOf); err != nil {
		return nil, err
	}
	if mySQL, err := t.isMySQL(sightings); err != nil {
		return nil, err
	} else if mySQL {
		t.findLogs(sightings, asOf)
		return t, nil
	}
	if err := t.findPieces(ctx, asOf); err != nil {
		return nil, err
	}
	t.findRewinds()
	t.dropErrant()
	t.findReigns(slices.Concat(sightings, t.fences()))
	for i := range t.pieces {
		t.anchor(&t.pieces[i])
	}
	return t, nil
}

// findPieces describes the segments that begin by asOf, and drops the others.
func (t *Tree) findPieces(ctx context.Context, asOf time.Time) error {
	all := piecesOf(t.Segments)
	closer := worthReading(all)
	t.pieces = all[:0]
	for _, p := range all {
		late := func() bool { return !asOf.IsZero() && p.began().After(asOf) }
		if !p.wild() && late() {
			continue
		}
		if err := t.findRuns(ctx, &p, closer); err != nil {
			return err
		}
		if !late() {
			t.pieces = append(t.pieces, p)
		}
	}
	if len(t.pieces) < len(all) {
		t.Segments = nil
		for _, p := range t.pieces {
			t.Segments = append(t.Segments, *p.Segment)
		}
	}
	return nil
}

// findRuns takes a piece's runs from its manifest if that suffices. closer has the segments that are worth reading anyway.
func (t *Tree) findRuns(ctx context.Context, p *piece, closer map[*backup.Segment]bool) error {
	var whole bool
	if p.runs, whole = runsOf(*p); whole && (!closer[p.Segment] || t.locked(*p) || p.Folded()) {
		return nil
	}
	runs, err := t.scan(ctx, *p)
	if err == nil {
		p.runs = runs
	}
	if t.Survives(err) {
		return nil
	}
	return err
}

func (t *Tree) findReigns(sightings []Sighting) {
	for i := range t.pieces {
		p := &t.pieces[i]
		p.runs = t.clip(p.runs)
		for _, r := range p.runs {
			t.reigns = append(t.reigns, r.reign)
		}
	}
	for _, s := range append(slices.Clip(sightings), Sighting{t.Mark.State, t.Mark.Time}) {
		state := parse(s.State)
		for _, g := range position(state) {
			if !t.void(g, s.Time) {
				t.reigns = append(t.reigns, reign{since(state, g), g, s.Time, s.Time})
			}
		}
	}
}

// Survives records damage, and reports whether the work can go on after err.
func (t *Tree) Survives(err error) bool {
	if !Damaged(err) {
		return err == nil
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok && strings.Contains(err.Error(), "\n") { // one line for each object
		t.Damage = append(t.Damage, joined.Unwrap()...)
	} else {
		t.Damage = append(t.Damage, err)
	}
	return true
}

// runsOf derives the runs from the manifest. That fails if two servers wrote in one domain, or if the first GTID is unreadable.
func runsOf(s piece) (runs []run, ok bool) {
	before := parse(s.Before)
	began, written, dated := s.times()
	for i, last := range mysql.Errant(parse(s.After), before) {
		if i > 0 && runs[i-1].last.Domain == last.Domain {
			return nil, false
		}
		parent := position(before)[last.Domain]
		r := run{reign{since(before, last), last, written, s.Archived}, parent, parent.Seq + 1, began, dated}
		first, err := gtid.ParseID(s.FirstGTID)
		if err != nil {
			return nil, false
		}
		if first.Domain == last.Domain {
			r.first = first.Seq
		}
		runs = append(runs, r)
	}
	return runs, true
}

// scan reads the runs from the segment itself, or without its key from its outline.
func (t *Tree) scan(ctx context.Context, s piece) (runs []run, err error) {
	state, open, latest := parse(s.Before), map[uint32]int{}, s.floor
	note := func(tx binlog.Transaction) {
		g := tx.GTID
		if i, ok := open[g.Domain]; !ok || runs[i].last.Server != g.Server {
			open[g.Domain] = len(runs)
			runs = append(runs, run{reign: reign{since: since(state, g), seen: s.Archived}, parent: position(state)[g.Domain], first: g.Seq, began: s.Archived})
		}
		current := &runs[open[g.Domain]]
		current.last, current.written = g, s.Archived
		if !ahead(tx.Time, s.Archived, g.Server == s.ServerID) && !behind(tx.Time, latest) {
			if current.dated.IsZero() {
				current.began = tx.Time
			}
			current.written, current.dated, latest = tx.Time, later(current.dated, tx.Time), later(latest, tx.Time)
		}
		state[origin(g)] = g.Seq
	}
	if t.locked(s) {
		err = t.outline(s, note)
	} else {
		err = t.read(ctx, s.Segment, func(r *binlog.Reader) error {
			tx, err := r.Next()
			if err == nil {
				note(tx)
			}
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return runs, nil
}

// read calls step until the segment ends. Only the end proves the segment's checksum.
func (t *Tree) read(ctx context.Context, s *backup.Segment, step func(*binlog.Reader) error) error {
	body, err := t.archive.Open(ctx, *s)
	if err != nil {
		return err
	}
	defer body.Close()
	r, err := binlog.NewReader(body)
	for err == nil {
		err = step(r)
	}
	if err == io.EOF {
		return nil
	}
	return fmt.Errorf("%s of %s: %w", s.File, s.Server, err)
}

// findRewinds looks for servers that wrote a sequence number again in a later file.
func (t *Tree) findRewinds() {
	type written struct {
		run
		log string
	}
	newest := map[mysql.Origin]written{}
	for _, p := range t.pieces {
		for _, r := range p.runs {
			if r.last.Server != p.ServerID {
				continue
			}
			old := newest[origin(r.last)]
			again := old.log != p.Log && r.first <= old.last.Seq
			if again {
				t.reused = append(t.reused, r.began)
			}
			if again && r.began.After(old.written) {
				t.rewinds = append(t.rewinds, rewind{mysql.GTID{Domain: r.last.Domain, Server: r.last.Server, Seq: r.first - 1}, r.began})
			}
			newest[origin(r.last)] = written{r, p.Log}
		}
	}
}

// void reports whether g, written by the given time, has since become the name of another transaction.
func (t *Tree) void(g mysql.GTID, written time.Time) bool {
	return slices.ContainsFunc(t.rewinds, func(w rewind) bool { return w.voids(g, written) })
}

// clip removes the void transactions.
func (t *Tree) clip(runs []run) []run {
	for i := range runs {
		for _, w := range t.rewinds {
			if w.voids(runs[i].last, runs[i].began) {
				runs[i].last = w.to
			}
		}
	}
	return slices.DeleteFunc(runs, func(r run) bool { return r.last.Seq < r.first || t.void(r.since, r.began) })
}

// parse takes a state that was validated when its manifest was read.
func parse(state string) mysql.GTIDState {
	s, _ := mysql.ParseGTIDState(state)
	return s
}

func origin(g mysql.GTID) mysql.Origin { return mysql.Origin{Domain: g.Domain, Server: g.Server} }

func position(s mysql.GTIDState) mysql.GTIDPos {
	pos, _ := mysql.PosOf(s.Set().Drop(func(last gtid.ID) bool { return last.Seq == 0 })) // a GTIDState is always MariaDB's
	return pos
}

// since returns the last transaction before g that another server wrote.
func since(s mysql.GTIDState, g mysql.GTID) (last mysql.GTID) {
	for _, other := range mysql.Errant(s, nil) {
		if other.Domain == g.Domain && other.Server != g.Server && last.Seq < other.Seq && other.Seq < g.Seq {
			last = other
		}
	}
	return last
}
