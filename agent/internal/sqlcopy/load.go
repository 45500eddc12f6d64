package sqlcopy

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Copy describes what Load has written.
type Copy struct {
	Position gtid.Set
	State    string // MariaDB's gtid_binlog_state, from shortly after Position
	Warnings []string
}

// loader is one run of Load.
type loader struct {
	Copy
	reader  session // has the snapshot
	side    session // has no transaction, so it keeps no metadata lock
	to      *sql.Conn
	mirror  *dump.Mirror
	system  map[string][]string // see findSystemTables
	options map[string]string   // of the server that will run on the copy
}

// Load fills a new server that has no binary log. progress is told the bytes so far, and its error ends the load.
func (p Plan) Load(ctx context.Context, to *sql.Conn, progress func(bytes int64) error) (_ Copy, err error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	l := &loader{to: to, options: p.options}
	if l.reader, err = open(ctx, p.source); err != nil {
		return Copy{}, err
	}
	defer l.reader.End()
	p.source.Addresses = []string{l.reader.Address}
	if l.side, err = open(ctx, p.source); err != nil {
		return Copy{}, err
	}
	defer l.side.End()
	var bytes int64
	l.mirror, err = dump.NewMirror(ctx, l.reader.Conn.Conn, to, func(n int) {
		bytes += int64(n)
		if err := progress(bytes); err != nil {
			stop(err)
		}
	})
	if err == nil {
		err = l.run(ctx)
	}
	return l.Copy, cmp.Or(context.Cause(ctx), err)
}

func (l *loader) run(ctx context.Context) error {
	if err := l.findSystemTables(ctx); err != nil {
		return err
	}
	c, err := l.readCatalog(ctx)
	if err != nil {
		return err
	}
	if err := l.loadSystem(ctx, c); err != nil {
		return err
	}
	// MySQL 8.0 allows a foreign key to a key that is not unique.
	if l.side.mysql {
		if err := child.Exec(ctx, l.to, "SET foreign_key_checks = 0 /*!80400 , restrict_fk_on_non_standard_key = 0 */"); err != nil {
			return err
		}
	}
	// Whatever this server refuses shows now, not after hours.
	if err := l.createAll(ctx, c.of("DATABASE", "SEQUENCE", "TABLE", "FUNCTION", "PROCEDURE", "PACKAGE", "PACKAGE BODY")); err != nil {
		return err
	}
	if err := l.createViews(ctx, c.of("VIEW")); err != nil {
		return err
	}
	if err := l.copySnapshot(ctx, c); err != nil {
		return err
	}
	if err := l.createAll(ctx, c.of("TRIGGER", "EVENT")); err != nil {
		return err
	}
	l.Warnings = l.mirror.Warnings()
	if err := l.warnOfGaps(ctx); err != nil {
		return err
	}
	return l.warnOfRoutines(ctx)
}

// maxRefused bounds the objects that one error names.
const maxRefused = 20

// createAll goes on after the new server's refusal, so that one attempt names all that it refuses.
func (l *loader) createAll(ctx context.Context, objects []object) error {
	var refused []error
	for _, o := range objects {
		err := l.create(ctx, o)
		if err != nil {
			refused = append(refused, fmt.Errorf("create %s: %w", o, err))
		}
		if _, answered := errors.AsType[*driver.MySQLError](err); err != nil && !answered || len(refused) == maxRefused {
			break
		}
	}
	return errors.Join(refused...)
}

func (l *loader) create(ctx context.Context, o object) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	use := "USE " + sqlquote.Name(o.Database)
	switch o.kind {
	case "DATABASE":
		return child.Exec(ctx, l.to, o.text)
	case "SEQUENCE":
		return child.Exec(ctx, l.to, use, o.text)
	case "TABLE":
		err := l.mirror.Create(ctx, o.Name, o.text)
		if isError(err, errDatabaseDenied) {
			return fmt.Errorf("%w: at the source, grant the account CREATE TEMPORARY TABLES there", err)
		}
		return err
	}
	if err := child.Exec(ctx, l.to, use); err != nil {
		return err
	}
	var now string
	if err := l.to.QueryRowContext(ctx, "SELECT @@collation_database").Scan(&now); err != nil {
		return err
	}
	then := o.shown["Database Collation"]
	if then == "" || strings.EqualFold(then, now) {
		return l.mirror.Define(ctx, o.text, o.shown)
	}
	// A program's variables have the collation that its database had at its creation.
	alter := "ALTER DATABASE " + sqlquote.Name(o.Database) + " COLLATE "
	if err := child.Exec(ctx, l.to, alter+sqlquote.Name(then)); err != nil {
		return err
	}
	return cmp.Or(l.mirror.Define(ctx, o.text, o.shown), child.Exec(ctx, l.to, alter+sqlquote.Name(now)))
}

// createViews repeats the refused views for as long as others succeed, because a view may read views of any database.
func (l *loader) createViews(ctx context.Context, views []object) error {
	for len(views) > 0 {
		var refused []object
		var failures []error
		for _, view := range views {
			if err := l.create(ctx, view); err != nil {
				refused, failures = append(refused, view), append(failures, fmt.Errorf("create %s: %w", view, err))
			}
		}
		if len(refused) == len(views) {
			return fmt.Errorf("%w: repair or drop that view at the source", errors.Join(failures[:min(len(failures), maxRefused)]...))
		}
		views = refused
	}
	return nil
}
