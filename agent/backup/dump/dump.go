package dump

import (
	"bufio"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/series"
)

// The reasons why a dump does not begin. Nothing has changed at the destination.
var (
	ErrMissing = errors.New("nothing to restore")
	ErrRefused = errors.New("cannot load")
)

// noTriggers ends a load whose tables have their rows and names.
const noTriggers = "the rows are restored, but triggers are missing: create those that the warnings name"

// heldBack ends a load whose tables have their rows, and not their names.
const heldBack = "a trigger was refused, so the tables keep their names zero_partial_*: see the warnings"

const readOnly = "the server is read-only: use a proxy or the primary"

// Selection says what to dump, and under which name. As is of the same kind as Source, or equals it.
type Selection struct{ Source, As Name }

func (s Selection) copies() bool { return s.As != s.Source }

// Result describes a complete dump.
type Result struct {
	Name     string   `json:"name"`
	Tables   int      `json:"tables"`
	Rows     int64    `json:"rows"`
	Warnings []string `json:"-"` // what the dump lacks
}

// Options change how a selection is dumped. The methods of Selection use the zero value.
type Options struct {
	NeedTriggers bool // no table gets its name unless the server has accepted every trigger
}

// Print writes SQL for the client mariadb, or for mysql if the source is MySQL.
func (s Selection) Print(ctx context.Context, from *sql.Conn, to io.Writer) (Result, error) {
	return Options{}.Print(ctx, s, from, to)
}

// Print is [Selection.Print] with options.
func (o Options) Print(ctx context.Context, s Selection, from *sql.Conn, to io.Writer) (Result, error) {
	mysql, err := isMySQL(ctx, from)
	if err != nil {
		return Result{}, fmt.Errorf("read the restored server: %w", err)
	}
	out := printed{bufio.NewWriterSize(to, 64<<10), mysql}
	d := newDumper(s, from, out)
	d.Options = o
	if err := d.run(ctx); err != nil {
		return Result{}, err
	}
	return d.Result, out.Flush()
}

// Find returns ErrMissing if the restored server has nothing of the selection to dump.
func (s Selection) Find(ctx context.Context, from *sql.Conn) (err error) {
	d := newDumper(s, from, nil)
	if d.out.mysql, err = isMySQL(ctx, from); err != nil {
		return fmt.Errorf("read the restored server: %w", err)
	}
	_, _, err = d.survey(ctx)
	return err
}

// Check returns ErrRefused if a load would fail, because the server is read-only, the name is taken or the account lacks a privilege.
func (s Selection) Check(ctx context.Context, to *sql.Conn) error {
	out := &script{sink: loadInto(to)}
	out.mysql, out.err = isMySQL(ctx, to)
	s.begin(ctx, out)
	if out.err == nil {
		out.err = s.checkRights(ctx, to)
	}
	if out.err != nil {
		return fmt.Errorf("%w %s: %w", ErrRefused, s.As, out.err)
	}
	return nil
}

// Load runs the SQL on a server. It removes nothing after a failure, which may have closed the connection: see [Clean].
func (s Selection) Load(ctx context.Context, from, to *sql.Conn) (Result, error) {
	return Options{}.Load(ctx, s, from, to)
}

// Load is [Selection.Load] with options.
func (o Options) Load(ctx context.Context, s Selection, from, to *sql.Conn) (Result, error) {
	if err := s.Check(ctx, to); err != nil {
		return Result{}, err
	}
	source, err := isMySQL(ctx, from)
	if err == nil {
		err = s.CheckFlavor(ctx, to, source)
	}
	if err != nil {
		return Result{}, err
	}
	d := newDumper(s, from, loadInto(to))
	d.Options = o
	switch err := d.run(ctx); {
	case err == nil:
		return d.Result, nil
	case !d.begun:
		return Result{}, err
	case d.lacksOnlyTriggers:
		return Result{}, fmt.Errorf("load %s: %w: %s", s.As, err, strings.Join(d.Warnings, "; "))
	default:
		return Result{}, fmt.Errorf("load %s: %w; before the next attempt, `zeroctl backup clean-load` with the same --as and --into clears the incomplete restore", s.As, err)
	}
}

// begin sets up the session, and stops unless the server is writable and the name is free.
// An account with SUPER could write on a replica.
func (s Selection) begin(ctx context.Context, out *script) {
	out.setUp(ctx)
	taken := "information_schema.schemata WHERE schema_name = " + literal(s.As.Database)
	if s.As.Table != "" {
		taken = "information_schema.tables WHERE " + s.As.matches("table_schema", "table_name")
	}
	out.sendIf(ctx, series.WritableSQL, "DO 0", readOnly)
	out.sendIf(ctx, "NOT EXISTS (SELECT 1 FROM "+taken+")", "DO 0", "the name is taken, and a restore overwrites nothing: choose another with --as")
}

// dumper is one dump.
type dumper struct {
	Selection
	Options
	Result
	from  source
	out   *script
	token string // tells this dump's partial tables from those of others
	begun bool   // the destination may have changed

	tables  []table // that the dump has, with sequences
	staged  int     // tables that got a partial name
	renames []string

	included    map[Name]bool // the names of tables
	hasTriggers bool          // some table so far has one

	lacksOnlyTriggers bool // the load has ended for a refused trigger, and its rows are worth keeping
}

func newDumper(s Selection, from *sql.Conn, to sink) *dumper {
	return &dumper{
		Selection: s, included: map[Name]bool{}, Result: Result{Name: s.As.String()}, from: source{from}, out: &script{sink: to}, token: strings.ToLower(rand.Text()[:8]),
	}
}

func (d *dumper) warn(format string, args ...any) {
	d.Warnings = append(d.Warnings, fmt.Sprintf(format, args...))
}

// warnIf warns if a condition holds on the destination. text is an expression. Printed SQL has its client show the warning.
func (d *dumper) warnIf(ctx context.Context, condition, text string) {
	if d.out.err != nil {
		return
	}
	if text, d.out.err = d.out.sink.ask(ctx, "SELECT "+text+" AS warning FROM DUAL WHERE "+condition); text != "" {
		d.warn("%s", text)
	}
}

func (d *dumper) partial(n int) Name {
	return Name{d.As.Database, fmt.Sprintf("zero_partial_%s_%d", d.token, n)}
}

func (d *dumper) incomplete() string { return incompleteMark + d.token }

// newName returns the name that one of the dump's tables gets.
func (d *dumper) newName(old Name) (name Name, included bool) {
	switch {
	case !d.included[old]:
		return old, false
	case d.As.Table != "":
		return d.As, true
	}
	return Name{d.As.Database, old.Table}, true
}

func (d *dumper) run(ctx context.Context) (err error) {
	if d.out.mysql, err = isMySQL(ctx, d.from.conn); err != nil {
		return fmt.Errorf("read the restored server: %w", err)
	}
	db, views, err := d.survey(ctx)
	if err != nil {
		return err
	}
	d.begin(ctx, d.out)
	if err := d.checkNames(ctx); err != nil {
		return err
	}
	options := fmt.Sprintf(" CHARACTER SET %s COLLATE %s", db.charset, db.collation)
	database := Name{Database: d.As.Database}.sql()
	d.begun = d.out.err == nil
	if d.As.Table == "" {
		d.out.send(ctx, "CREATE DATABASE "+database+options+d.out.pick(" COMMENT "+literal(d.incomplete()), ""))
	} else {
		d.out.send(ctx, "CREATE DATABASE IF NOT EXISTS "+database+options)
	}
	d.out.use(ctx, database)
	for _, t := range d.tables {
		if err := d.table(ctx, t); err != nil {
			return fmt.Errorf("%s: %w", t.Name, err)
		}
	}
	d.publish(ctx)
	if err := d.programs(ctx, views); err != nil {
		return err
	}
	if !d.copies() && !d.NeedTriggers {
		d.requireTriggers(ctx, fmt.Sprintf("@zero_refused = 0 OR @zero_whole <> %d", d.staged), noTriggers)
	}
	if d.As.Table == "" && !d.out.mysql { // MySQL's databases have no comment
		ours := fmt.Sprintf("EXISTS (SELECT 1 FROM information_schema.schemata WHERE schema_name = %s AND schema_comment = %s)",
			literal(d.As.Database), literal(d.incomplete()))
		d.out.sendIf(ctx, fmt.Sprintf("@zero_whole = %d AND @zero_refused = 0 AND %s", d.staged, ours), "ALTER DATABASE "+database+" COMMENT "+literal(db.comment), "the restore is incomplete")
	}
	return d.out.err
}

// requireTriggers ends the load with the complaint, unless a condition on its triggers holds.
func (d *dumper) requireTriggers(ctx context.Context, condition, complaint string) {
	if d.out.err != nil {
		return
	}
	d.out.sendIf(ctx, condition, "DO 0", complaint)
	d.lacksOnlyTriggers = isComplaint(d.out.err)
}

// renameBatch bounds the tables of one RENAME TABLE, whose work grows with the square of their number.
const renameBatch = 100

// publish gives the partial tables their names, if all of them have matched their checksums and have their triggers.
func (d *dumper) publish(ctx context.Context) {
	var statements []string
	for batch := range slices.Chunk(d.renames, renameBatch) {
		statements = append(statements, "RENAME TABLE "+strings.Join(batch, ", "))
	}
	ready := fmt.Sprint("@zero_whole = ", d.staged)
	complaint := "the loaded rows differ from the restored rows, so the tables keep their names zero_partial_*"
	if d.NeedTriggers && d.hasTriggers {
		held := ready + " AND @zero_refused > 0"
		for _, statement := range statements {
			d.warnIf(ctx, held, literal("once the triggers exist, run: "+statement))
		}
		if d.As.Table == "" {
			d.warnIf(ctx, held, literal("the load stops before the database's routines, events and views: to get those too, run zeroctl backup clean-load, and load as another account"))
		}
		d.requireTriggers(ctx, "NOT ("+held+")", heldBack)
		ready, complaint = ready+" AND @zero_refused = 0", "rows or triggers are missing, so the tables keep their names zero_partial_*"
	}
	for _, statement := range statements {
		d.out.sendIf(ctx, ready, statement, complaint)
	}
	d.renames = nil
}
