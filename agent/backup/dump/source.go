package dump

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlconn"
)

// source is the restored server. It is private, so a statement ends with the server and needs no deadline.
// The caller of a Mirror watches over its source.
type source struct{ conn *sql.Conn }

// record is a row by column name.
type record = map[string]string

// each calls visit for each row. NULL is nil, and the values are valid only during the call.
func (s source) each(ctx context.Context, query string, visit func(columns []string, values []sql.RawBytes) error) error {
	rows, err := s.conn.QueryContext(ctx, query)
	if err != nil {
		return fmt.Errorf("read the server that is dumped: %w", err)
	}
	return sqlconn.Each(rows, visit)
}

func (s source) all(ctx context.Context, query string) ([]record, error) {
	list, err := sqlconn.Records(ctx, s.conn, query)
	if err != nil {
		return nil, fmt.Errorf("read the server that is dumped: %w", err)
	}
	return list, nil
}

func (s source) one(ctx context.Context, query string) (record, error) {
	list, err := s.all(ctx, query)
	if err != nil || len(list) != 1 {
		return nil, errors.Join(fmt.Errorf("%s: want one row", query), err)
	}
	return list[0], nil
}

type database struct{ charset, collation, comment string }

type table struct {
	Name
	engine              string
	sequence, versioned bool
}

// ownRows reports whether the table's rows are its own. MERGE, FEDERATED and their like would pass an INSERT to other tables.
func (t table) ownRows() bool {
	return slices.Contains([]string{"innodb", "myisam", "aria", "memory", "csv", "archive", "rocksdb", "mroonga"}, strings.ToLower(t.engine))
}

// survey prepares the session, and finds the selected tables and views. Sequences come first, because tables use them.
func (d *dumper) survey(ctx context.Context) (db database, views []Name, err error) {
	if err := d.setUpSource(ctx); err != nil {
		return db, nil, fmt.Errorf("read the restored server: %w", err)
	}
	schemas, err := d.from.all(ctx, "SELECT default_character_set_name AS charset, default_collation_name AS collation, "+
		d.out.pick("schema_comment", "''")+" AS comment FROM information_schema.schemata WHERE schema_name = "+literal(d.Source.Database))
	if err != nil {
		return db, nil, err
	}
	if len(schemas) == 0 {
		return db, nil, d.missing("the database " + Name{Database: d.Source.Database}.String())
	}
	db = database{schemas[0]["charset"], schemas[0]["collation"], schemas[0]["comment"]}
	rows, err := d.from.all(ctx, "SELECT table_schema AS db, table_name AS name, table_type AS type, engine AS engine, table_comment AS comment "+
		"FROM information_schema.tables WHERE "+d.Source.matches("table_schema", "table_name")+" ORDER BY table_type <> 'SEQUENCE', table_name")
	if err != nil {
		return db, nil, err
	}
	for _, row := range rows {
		t := table{Name{row["db"], row["name"]}, row["engine"], row["type"] == "SEQUENCE", row["type"] == "SYSTEM VERSIONED"}
		switch view := row["type"] == "VIEW"; {
		case view && d.copies():
			d.warn("the view %s is left out, because it reads the live tables", t.Name)
		case view:
			views = append(views, t.Name)
		case t.engine == "" && strings.Contains(row["comment"], "Unknown storage engine"):
			d.warn("%s is left out: %s", t.Name, row["comment"])
		case t.engine == "":
			return db, nil, fmt.Errorf("the restored table %s is unreadable: %s", t.Name, row["comment"])
		case !t.ownRows() && d.copies():
			d.warn("%s is left out, because the engine %s keeps no rows of its own", t.Name, t.engine)
		default:
			d.tables, d.included[t.Name] = append(d.tables, t), true
		}
	}
	switch {
	case d.Source.Table == "" || len(d.tables)+len(views) > 0:
		return db, views, nil
	case len(d.Warnings) > 0:
		return db, nil, fmt.Errorf("%w: %s", ErrMissing, d.Warnings[0])
	}
	return db, nil, d.missing("the table " + d.Source.String())
}

func (d *dumper) missing(what string) error {
	return fmt.Errorf("%w: %s does not exist at the target: check its spelling, or find its DROP with zeroctl backup find and give --before-gtid", ErrMissing, what)
}

func (d *dumper) setUpSource(ctx context.Context) error {
	// A reader of the SQL may pause for long. A DATA DIRECTORY belongs to another host.
	setup := "SET NAMES utf8mb4, character_set_results=binary, time_zone='+00:00', sql_mode='NO_DIR_IN_CREATE', sql_quote_show_create=1, " +
		"net_write_timeout=31536000, wait_timeout=31536000, " + d.out.pick("max_statement_time=0", "max_execution_time=0, "+longLists)
	_, err := d.from.conn.ExecContext(ctx, setup)
	return err
}
