package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/internal/change"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/markers"
)

// ErrQuery means that a query cannot be answered as it is.
var ErrQuery = errors.New("bad search")

// Query selects transactions. A zero field selects all.
type Query struct {
	Since, Until    time.Time // Until is left out
	Database, Table string    // compared without case; Table needs Database
	Kinds           []string  // see Kinds
	Branch          mysql.GTIDPos
	BranchSet       gtid.Set  // Branch on either flavour
	AsOf            time.Time // what the group wrote later is ignored
	Limit           int       // the newest matches to return; must be positive
	Objects         []Object  // selected in addition to Database and Table
}

// Object is a table, or a whole database if Table is empty.
type Object struct{ Database, Table string }

// Result is the answer to a query.
type Result struct {
	Transactions []Transaction `json:"transactions"` // in the order of the log
	Matches      int64         `json:"matches"`      // with those beyond the limit
	Searched     int64         `json:"searched"`     // transactions between the times asked for
	Problems     []string      `json:"problems"`     // why a match may be missing
	Warnings     []string      `json:"warnings"`
}

// Transaction has the changes that match.
type Transaction struct {
	GTID     string    `json:"gtid"`
	Time     time.Time `json:"time"`
	WildTime bool      `json:"wildTime,omitempty"` // the session has set a timestamp that is not credible
	Changes  []Change  `json:"changes"`
}

// Change is what a transaction did to one object.
type Change struct {
	Kind      string `json:"kind"`
	Object    string `json:"object,omitempty"` // "table" also stands for a view and a sequence
	Database  string `json:"database,omitempty"`
	Name      string `json:"name,omitempty"`
	Unknown   bool   `json:"unknown,omitempty"`   // the log does not tell the tables, so the change matches any table
	Statement string `json:"statement,omitempty"` // shortened, and without values and comments
}

// Kinds lists the kinds of changes.
func Kinds() (names []string) {
	for _, kind := range change.Kinds {
		names = append(names, string(kind))
	}
	return names
}

// Find reads the segments between the query's times.
func Find(ctx context.Context, a backup.Archive, q Query) (Result, error) {
	for _, kind := range q.Kinds {
		if !slices.Contains(Kinds(), kind) {
			return Result{}, fmt.Errorf("%w: the kind %q is none of %s", ErrQuery, kind, strings.Join(Kinds(), ", "))
		}
	}
	if q.Limit < 1 {
		return Result{}, fmt.Errorf("%w: the limit must be at least 1", ErrQuery)
	}
	if !q.Until.IsZero() && !q.Since.Before(q.Until) {
		return Result{}, fmt.Errorf("%w: its start must precede its end", ErrQuery)
	}
	q.BranchSet = q.BranchSet.Union(q.Branch.Set())
	c, err := full.Skim(ctx, a, q.AsOf)
	if err != nil {
		return Result{}, err
	}
	if !q.BranchSet.Empty() && (q.BranchSet.Err() != nil || q.BranchSet.IsMySQL() != c.MySQL()) {
		return Result{}, fmt.Errorf("%w: the branch's GTIDs are not of the archive's flavour", ErrQuery)
	}
	s := search{Query: q, Result: Result{Transactions: []Transaction{}, Problems: []string{}, Warnings: []string{}}}
	line := s.choose(c)
	covered, err := history.ScanPath(ctx, line, q.Since, q.Until, s.decode, s.take)
	if err != nil {
		return Result{}, err
	}
	s.Transactions = s.Transactions[max(0, len(s.Transactions)-q.Limit):]
	s.assess(c, line, covered)
	return s.Result, nil
}

type search struct {
	Query
	Result
	unknown int64 // matches whose tables the log does not tell
	asText  int64 // transactions whose row changes the log has only as statements
}

func (s *search) problem(format string, args ...any) {
	s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
}

func (s *search) warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}

func (s *search) choose(c full.Catalog) history.Path {
	if s.branched() {
		return c.PathTo(s.BranchSet)
	}
	line, others, err := c.Survivor()
	if err != nil {
		s.problem("the archive has several branches, and no primary was confirmed since they parted: this is the one that ends at %s", line.Tip())
	}
	for _, tip := range others {
		s.warn("the branch that ends at %s is left out: --branch %[1]s searches it", tip)
	}
	for _, r := range c.Rewinds() {
		if old := r.Abandoned; !old.Time.Before(s.Since) && !line.Passes(old.Set(), old.Time) {
			s.warn("the history that the in-place PITR of %s abandoned is left out: --as-of %[1]s searches it", stamp(old.Time))
		}
	}
	return line
}

// decoded is what a search keeps of a transaction.
type decoded struct {
	matches []Change
	asText  bool
}

func (s *search) decode(r *binlog.Reader) (binlog.Transaction, decoded, error) {
	tx, changes, err := change.Next(r)
	if len(changes) == 0 {
		changes = []change.Change{{Kind: change.Other}}
	}
	var d decoded
	for _, c := range changes {
		d.asText = d.asText || c.AsText
		if s.wantsKind(c) && s.wantsObject(c) {
			d.matches = append(d.matches, Change{string(c.Kind), c.Object, c.Database, c.Name, c.Unknown, c.Statement})
		}
	}
	return tx, d, err
}

func (q Query) branched() bool { return q.Branch != nil || !q.BranchSet.Empty() }

func (q Query) wantsRows() bool {
	return len(q.Kinds) == 0 || slices.ContainsFunc(q.Kinds, func(kind string) bool { return change.Kind(kind).ChangesRows() })
}

func (q Query) wantsKind(c change.Change) bool {
	return len(q.Kinds) == 0 || slices.Contains(q.Kinds, string(c.Kind)) || c.Unknown && c.Kind == change.Other && q.wantsRows()
}

func (q Query) wantsObject(c change.Change) bool {
	if q.Database == "" && len(q.Objects) == 0 || c.Unknown {
		return c.Unknown || c.Database != markers.Database || c.Kind != change.Update // with replay, every transaction updates a marker
	}
	touched := func(o Object) bool {
		return o.Database != "" && strings.EqualFold(c.Database, o.Database) &&
			(o.Table == "" || c.Object == change.Database && c.Kind == change.Drop || c.Object == change.Table && strings.EqualFold(c.Name, o.Table))
	}
	return touched(Object{q.Database, q.Table}) || slices.ContainsFunc(q.Objects, touched)
}

func (s *search) take(tx history.Scanned, d decoded) {
	if d.asText {
		s.asText++
	}
	if len(d.matches) == 0 {
		return
	}
	s.Matches++
	if slices.ContainsFunc(d.matches, func(c Change) bool { return c.Unknown }) {
		s.unknown++
	}
	if len(s.Transactions) > s.Limit {
		s.Transactions = s.Transactions[1:]
	}
	s.Transactions = append(s.Transactions, Transaction{tx.ID(), tx.Time.Truncate(time.Second), tx.Wild, d.matches})
}

// assess says what the answer may lack.
func (s *search) assess(c full.Catalog, line history.Path, covered history.Covered) {
	s.Searched = covered.Transactions
	switch {
	case covered.Begins.IsZero():
		s.problem("%s has no binary log of host group %s on this branch", c.Archive.Store, c.Archive.Group)
	case !s.Until.IsZero() && !s.Until.After(covered.Begins):
		s.problem("the archive begins only at %s", stamp(covered.Begins))
	case !s.Since.IsZero() && s.Since.Before(covered.Begins), s.Since.IsZero() && s.Matches == 0:
		s.warn("the archive begins at %s", stamp(covered.Begins))
	}
	for _, gap := range covered.Gaps {
		s.problem("no readable segment has the transactions after %q up to %q", gap.After, gap.Through)
	}
	for _, i := range line.Incidents() {
		if !i.Archived.Before(s.Since) && (s.Until.IsZero() || i.Time.Before(s.Until)) {
			s.problem("the server failed to log some changes after %q", i.Position())
		}
	}
	for _, err := range c.Damage {
		s.warn("%v", err)
	}
	if covered.Ended && !covered.Begins.IsZero() {
		s.assessEnd(c, line, covered.Position)
	}
	if s.unknown > 0 {
		s.warn("the log does not tell which tables %d of the matching transactions changed", s.unknown)
	}
	if s.asText > 0 && s.Database != "" && s.wantsRows() {
		s.warn("%d transactions were logged as statements: the log omits what those changed through triggers, functions and views", s.asText)
	}
}

func (s *search) assessEnd(c full.Catalog, line history.Path, end gtid.Set) {
	mark := c.Mark
	switch whole := end.Covers(line.Tip()); {
	case len(c.Damage) > 0 && (!whole || mark.Time.IsZero()):
		s.problem("a damaged object may hide transactions after %q", end)
	case whole:
	case !end.Covers(line.End()):
		s.problem("the storage has lost the segments after %q up to %q", end, line.End())
	case s.branched():
		s.problem("the archive has this branch only up to %q", end)
	case end.Covers(mark.Set()): // only a full backup is further
		s.problem("the archive ends at %q, and a full backup is at %q", end, line.Tip())
	case mark.Archived.IsZero() || mark.Time.Sub(mark.Archived) > usualLag:
		s.problem("the archive ends at %q, and the primary %s was at %q at %s", end, mark.Server, mark.Set(), stamp(mark.Time))
	default:
		s.warn("the last seconds are not archived yet: the archive ends at %q", end)
	}
}

// usualLag is how far a healthy continuous archive may be behind the primary.
const usualLag = 10 * time.Second

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
