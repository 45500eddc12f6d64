package history

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// ErrFlavor means that MariaDB's and MySQL's GTIDs have met.
var ErrFlavor = errors.New("one archive holds one flavour")

// Path is a [Line] on either flavour. Its sets are MariaDB's positions or MySQL's sets. Line documents the methods.
// What it says about wild timestamps holds only for MariaDB: on MySQL, Copy goes by the commit time in the GTID event.
type Path interface {
	Tip() gtid.Set
	Passes(pos gtid.Set, at time.Time) bool
	Archived() gtid.Set
	End() gtid.Set
	Reach(from gtid.Set) Progress
	Size(from gtid.Set, until time.Time) int64
	Reads(from gtid.Set, until time.Time) error
	Copy(ctx context.Context, to *os.File, from gtid.Set, until time.Time) (Progress, error)
	Incidents() []Incident
	// Before takes the set of one transaction.
	Before(ctx context.Context, transaction gtid.Set) (Point, error)

	walk(ctx context.Context, to *os.File, from gtid.Set, until time.Time, forecast bool) (Progress, error)
	scan(ctx context.Context, since, until time.Time, decode decoder) (Covered, error)
}

// Progress is a [Walk] on either flavour.
type Progress struct {
	Position     gtid.Set
	Time         time.Time
	Transactions int64
	Secondhand   bool // never on MySQL, where every copy has the time of the commit
	Next         binlog.Transaction
	Seen         gtid.Set
	Doubts       []string
}

// Point is a [Moment] on either flavour.
type Point struct {
	Position   gtid.Set
	Time       time.Time
	Secondhand bool
}

// Covered is a [Coverage] on either flavour.
type Covered struct {
	Begins       time.Time
	Position     gtid.Set
	Ended        bool
	Transactions int64
	Gaps         []Hole
}

// Hole is a [Gap] on either flavour.
type Hole struct{ After, Through gtid.Set }

// decoder reads one transaction, and returns the call that passes it on.
type decoder func(*binlog.Reader) (binlog.Transaction, func(Scanned), error)

// ScanPath is [Scan] on either flavour.
func ScanPath[T any](ctx context.Context, p Path, since, until time.Time,
	decode func(*binlog.Reader) (binlog.Transaction, T, error), visit func(Scanned, T),
) (Covered, error) {
	return p.scan(ctx, since, until, func(r *binlog.Reader) (binlog.Transaction, func(Scanned), error) {
		tx, decoded, err := decode(r)
		return tx, func(s Scanned) { visit(s, decoded) }, err
	})
}

// MySQL reports whether the archive has MySQL's transactions. Such a tree has paths, and no lines.
func (t *Tree) MySQL() bool { return t.logs != nil }

// Survivor is [Tree.Surviving] on either flavour.
func (t *Tree) Survivor() (p Path, others []string, err error) {
	if t.MySQL() {
		return t.logs.survivor()
	}
	l, others, err := t.Surviving()
	return linePath{l}, others, err
}

// PathTo is [Tree.Line] on either flavour. A tip of the other flavour gives a path that passes no transaction.
func (t *Tree) PathTo(tip gtid.Set) Path {
	if t.MySQL() {
		return t.logs.pathTo(tip)
	}
	return linePath{t.Line(posOf(tip))}
}

// Path returns the line as a Path.
func (l Line) Path() Path { return linePath{l} }

// linePath is MariaDB's Path.
type linePath struct{ line Line }

// posOf returns the empty position for a set that is not MariaDB's.
func posOf(set gtid.Set) mysql.GTIDPos {
	pos, _ := mysql.PosOf(set)
	return pos
}

func (w Walk) progress() Progress {
	return Progress{w.Position.Set(), w.Time, w.Transactions, w.Secondhand, w.Next, w.Seen.Set(), w.Doubts}
}

func (p linePath) Tip() gtid.Set                { return p.line.Tip.Set() }
func (p linePath) Archived() gtid.Set           { return p.line.Archived().Set() }
func (p linePath) End() gtid.Set                { return p.line.End().Set() }
func (p linePath) Incidents() []Incident        { return p.line.Incidents() }
func (p linePath) Reach(from gtid.Set) Progress { return p.line.Reach(posOf(from)).progress() }

func (p linePath) Passes(pos gtid.Set, at time.Time) bool {
	position, err := mysql.PosOf(pos)
	return err == nil && p.line.Passes(position, at)
}

func (p linePath) Size(from gtid.Set, until time.Time) int64 { return p.line.Size(posOf(from), until) }
func (p linePath) Reads(from gtid.Set, until time.Time) error {
	return p.line.Reads(posOf(from), until)
}

func (p linePath) Copy(ctx context.Context, to *os.File, from gtid.Set, until time.Time) (Progress, error) {
	return p.walk(ctx, to, from, until, false)
}

func (p linePath) walk(ctx context.Context, to *os.File, from gtid.Set, until time.Time, forecast bool) (Progress, error) {
	start, err := mysql.PosOf(from)
	if err != nil {
		return Progress{}, err
	}
	w, err := p.line.walk(ctx, to, start, until, forecast)
	return w.progress(), err
}

func (p linePath) Before(ctx context.Context, transaction gtid.Set) (Point, error) {
	g, err := mysql.ParseGTID(transaction.String())
	if err != nil {
		return Point{}, err
	}
	m, err := p.line.Before(ctx, g)
	return Point{m.Position.Set(), m.Time, m.Secondhand}, err
}

func (p linePath) scan(ctx context.Context, since, until time.Time, decode decoder) (Covered, error) {
	c, err := Scan(ctx, p.line, since, until, decode, func(s Scanned, pass func(Scanned)) { pass(s) })
	covered := Covered{Begins: c.Begins, Position: c.Position.Set(), Ended: c.Ended, Transactions: c.Transactions}
	for _, gap := range c.Gaps {
		covered.Gaps = append(covered.Gaps, Hole{gap.After.Set(), gap.Through.Set()})
	}
	return covered, err
}
