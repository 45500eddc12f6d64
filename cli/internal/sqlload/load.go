package sqlload

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Options are the choices for one file.
type Options struct {
	// Database takes the statements before the first USE, and is created if it is missing. A dump's heading names the default.
	Database string
	// Replace allows databases that have tables.
	Replace bool
	// Script is for SQL that was written for this server. It implies Replace, may create accounts, starts its events, and may end anywhere.
	Script bool
	// AcceptReplaced goes on when the server replaces bytes that the character set lacks. Script implies it.
	AcceptReplaced bool
	// Progress, if not nil, is called before each statement, with the bytes of text so far.
	Progress func(line int, bytes int64)
}

// Reasons why a load ends.
var (
	ErrReadOnly = errors.New("this server is not the writable primary")
	ErrCutOff   = errors.New("the file is cut off")
	ErrOccupied = errors.New("it has tables, which the dump may drop")
	ErrReplaced = errors.New("the server has stored other values than the file has")
)

// LineError is a failure of the statement that begins at Line.
type LineError struct {
	Line int
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }
func (e *LineError) Unwrap() error { return e.Err }

// Load runs a plain or gzip file in an administrator's session, which the caller must close afterwards. It stops at the first
// error. A dump that can be read twice is checked first, so that ErrCutOff and ErrOccupied come before any change.
func Load(ctx context.Context, conn *sql.Conn, in io.Reader, o Options) (Report, error) {
	if file, ok := in.(io.Seeker); ok && !o.Script {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil { // a pipe fails
			trial := loader{Options: o, session: session{conn: conn, trial: true}}
			if err := trial.run(ctx, in); err != nil {
				return Report{}, err
			}
			if _, err := file.Seek(start, io.SeekStart); err != nil {
				return Report{}, err
			}
		}
	}
	l := loader{Options: o, session: session{conn: conn}}
	err := l.run(ctx, in)
	l.report.Statements = l.writes
	return l.report, err
}

// loader is one pass over a file.
type loader struct {
	Options
	session
	report   Report
	current  string    // the database that the file has chosen
	selected string    // and the session's
	inDump   bool      // between the opening and the closing lines of a dump program
	programs []program // not yet created

	versioned string // the last system-versioned table
	inHistory bool   // the rows have their row_start and row_end
}

func (l *loader) run(ctx context.Context, in io.Reader) error {
	if err := l.begin(ctx); err != nil {
		return err
	}
	text, err := unpack(in)
	if err != nil {
		return err
	}
	l.current = l.Database
	for file := newSplitter(text); ; {
		file.mode = l.mode
		p, err := file.next()
		if l.Progress != nil && !l.trial {
			l.Progress(p.line, file.bytes)
		}
		ended := errors.Is(err, io.EOF)
		switch {
		case ended:
			err = l.end(ctx, file.bytes)
		case errors.Is(err, io.ErrUnexpectedEOF), p.kind == unterminated && !l.Script:
			err = fmt.Errorf("%w: its last statement has no end", ErrCutOff)
		case p.kind == comment:
			l.readComment([]byte(p.text))
		case err == nil:
			err = l.take(ctx, tokensOf(p.text, l.mode))
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return &LineError{p.line, err}
		}
		if ended {
			return nil
		}
	}
}

// The comments of mariadb-dump and mysqldump.
var (
	opening = regexp.MustCompile(`^-- (MySQL|MariaDB) dump \d`)
	heading = regexp.MustCompile(`^-- Host: .*?    Database: ([^\r\n]*\S)`)
	section = regexp.MustCompile(`^-- Dumping (events|routines) for`)
	closing = regexp.MustCompile(`^-- Dump completed`)
)

func (l *loader) readComment(text []byte) {
	l.inDump = opening.Match(text) || l.inDump && !closing.Match(text)
	if opening.Match(text) {
		l.report.Undumped = []string{"routines", "events"}
	}
	if match := section.FindSubmatch(text); match != nil {
		l.report.noteDumped(string(match[1]))
	}
	if match := heading.FindSubmatch(text); match != nil {
		l.current = cmp.Or(l.Database, string(match[1]))
	}
}

func (l *loader) end(ctx context.Context, size int64) error {
	switch {
	case l.Script:
	case size == 0:
		return fmt.Errorf("%w: it is empty", ErrCutOff)
	case l.inDump:
		return fmt.Errorf("%w: it lacks the dump's closing lines", ErrCutOff)
	}
	if err := l.committed(ctx); err != nil {
		return err
	}
	for _, l.current = range l.report.Databases { // those that came before mysql
		if err := l.createPrograms(ctx, l.current); err != nil {
			return err
		}
	}
	return nil
}

// take runs one statement, changes it first, or leaves it out.
func (l *loader) take(ctx context.Context, s *tokens) error {
	t := classify(s)
	database := cmp.Or(t.database, l.current)
	switch {
	case !s.has(0), t.class == onLocks: // LOCK TABLES would delay a switch's read_only
	case t.class == setsVariables:
		return l.set(ctx, s)
	case t.class == onServer:
		add(&l.report.LeftOut, strings.ToUpper(strings.TrimSpace(s.at(0).Text+" "+s.at(1).Text)))
	case t.class == onAccounts && l.Script && namesOwnAccount(s):
		add(&l.report.LeftOut, "changes of root@localhost and zero's accounts")
	case t.class == onAccounts && !l.Script:
		add(&l.report.LeftOut, "accounts and grants")
		if i := s.find(0, "@"); s.at(0).Is("CREATE") && s.has(i) {
			l.report.noteAccount(s.at(i-1).value(), s.at(i+1).value())
		}
	case t.class == usesDatabase:
		return l.use(ctx, database)
	case t.class != onAccounts && isSystem(database):
		add(&l.report.LeftOut, "the database "+database)
		if database == "mysql" && s.at(0).Is("INSERT", "REPLACE") {
			l.readSystemTable(t.name, s)
		}
	case t.class == onDatabase:
		if err := l.admit(ctx, database); err != nil {
			return err
		}
		l.selected = "" // DROP DATABASE ends the choice
		return l.write(ctx, s.text)
	case t.class == onObject:
		t.database = database
		return l.change(ctx, s, t)
	default:
		if !l.inDump { // there the database may still come, with its own character set
			if err := l.enter(ctx); err != nil {
				return err
			}
		}
		return l.write(ctx, s.text)
	}
	return nil
}

func (l *loader) use(ctx context.Context, database string) error {
	l.current = database
	if isSystem(database) {
		return nil
	}
	if err := l.enter(ctx); err != nil {
		return err
	}
	return l.createPrograms(ctx, database) // its views may call them
}

// admit judges a database before its first change.
func (l *loader) admit(ctx context.Context, database string) error {
	switch {
	case slices.Contains(l.report.Databases, database):
		return nil
	case database == "":
		return errors.New("the file names no database: give one with --database")
	case l.Script:
	case l.Database != "" && l.Database != database:
		return fmt.Errorf("the file names the database %s, and not %s: leave --database out, or dump without --databases", database, l.Database)
	case !l.Replace:
		_, occupied, err := l.lookUp(ctx, "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = "+literal(database))
		if err != nil {
			return err
		}
		if occupied {
			return fmt.Errorf("the database %s: %w: --replace allows that", database, ErrOccupied)
		}
	}
	l.report.Databases = append(l.report.Databases, database)
	return nil
}

// enter gives the session the file's current database.
func (l *loader) enter(ctx context.Context) error {
	if l.current == l.selected || l.current == "" || isSystem(l.current) {
		return nil
	}
	if err := l.admit(ctx, l.current); err != nil || l.trial {
		return err
	}
	l.selected = l.current
	err := l.exec(ctx, "USE "+sqlquote.Name(l.current))
	if !hasNumber(err, unknownDatabase) {
		return err
	}
	return l.write(ctx, "CREATE DATABASE "+sqlquote.Name(l.current), "USE "+sqlquote.Name(l.current))
}

func (l *loader) change(ctx context.Context, s *tokens, t target) (err error) {
	if err := l.admit(ctx, t.database); err != nil {
		return err
	}
	if err := l.enter(ctx); err != nil {
		return err
	}
	if err := l.checkHistory(ctx, s, t); err != nil {
		return fmt.Errorf("%s.%s: %w", t.database, t.name, err)
	}
	var edits []edit
	switch {
	case !s.at(0).Is("CREATE"):
	case t.object.Is("TABLE"):
		edits, err = l.chooseEngine(s, t)
	case !l.trial:
		edits, err = l.chooseDefiner(ctx, s, t)
	}
	if err != nil {
		return err
	}
	text := s.edited(edits...)
	if s.at(0).Is("CREATE") && t.object.Is("EVENT") && !l.Script {
		text = withoutDefaultCompletion(tokensOf(text, l.mode))
		text = l.disableEvent(tokensOf(text, l.mode), t)
	}
	err = l.write(ctx, text)
	if err == nil && s.at(0).Is("INSERT", "REPLACE") && !l.trial && !l.Script && !l.AcceptReplaced {
		err = l.storedAsWritten(ctx)
	}
	switch {
	case err == nil:
		return nil
	case hasNumber(err, rowTooLarge):
		return fmt.Errorf("%s.%s is wider than a new table may be: run `zeroctl group set GROUP innodb_strict_mode=OFF`, which the replicas need too: %w", t.database, t.name, err)
	case len(edits) > 0 && t.object.Is("TABLE"):
		return fmt.Errorf("%s.%s must become an InnoDB table, because MySQL's clones copy no other: %w", t.database, t.name, err)
	}
	return fmt.Errorf("%s.%s: %w", t.database, t.name, err)
}

var withoutAutoCreate = strings.NewReplacer(",NO_AUTO_CREATE_USER", "", "NO_AUTO_CREATE_USER,", "", "NO_AUTO_CREATE_USER", "")

// set runs those parts of a SET that only concern how the session reads the file.
func (l *loader) set(ctx context.Context, s *tokens) error {
	var kept []string
	parts, ofMode := assignments(s), false
	for _, a := range parts {
		// A dump without comments still saves the time zone first, and restores it last.
		l.inDump = a.name == "@old_time_zone" || l.inDump && !s.at(a.last).Is("old_time_zone")
		ofMode = ofMode || a.name == "sql_mode" || s.at(a.last).Is("sql_mode")
		if a.name == "system_versioning_insert_history" {
			l.noteHistory(s.at(a.last).Is("1", "ON"))
		}
		switch {
		case a.global:
			add(&l.report.LeftOut, "SET GLOBAL "+a.name)
		case slices.Contains(ofReplication, a.name):
			add(&l.report.LeftOut, "SET "+a.name)
		case a.name == "autocommit" && l.inDump: // a whole table in one transaction would hold up all other commits
		default:
			kept = append(kept, s.text[s.at(a.first).From:s.at(a.last).To()])
		}
	}
	writes := s.has(s.find(0, "(")) && !ofMode && !l.inDump // it may call a function
	text := s.text
	if len(kept) < len(parts) {
		text = "SET " + strings.Join(kept, ", ")
	}
	switch {
	case s.at(1).Is("STATEMENT"):
		return errors.New("SET STATEMENT is not loaded: write the SET and the statement apart")
	case len(kept) == 0, l.trial && !ofMode:
		return nil
	case writes:
		if err := l.enter(ctx); err != nil {
			return err
		}
		return l.write(ctx, text)
	case ofMode && l.mysql: // MySQL 8 refuses this default of 5.7
		text = withoutAutoCreate.Replace(text)
	}
	if ofMode { // a dump's own mode would turn a stored date such as 2015-02-31 into a zero date
		text = strings.Replace(text, "SQL_MODE='NO_AUTO_VALUE_ON_ZERO'", "SQL_MODE='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'", 1)
	}
	err := l.exec(ctx, text)
	if l.trial { // it may lack a user variable, and the load itself reports any error
		err = nil
	}
	if err != nil || !ofMode {
		return err
	}
	return l.check(ctx)
}
