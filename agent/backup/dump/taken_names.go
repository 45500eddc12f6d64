package dump

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
)

// A table that was renamed aside keeps the names of its constraints and triggers, so the restored table cannot have them.

// namespace is a kind of object whose names are unique in a whole database. All fields but kind are SQL.
type namespace struct {
	kind        string
	from        string // ends with a condition
	database    string
	table, name string
	drop        string // arguments of CONCAT that give the statement which frees a name
	binary      bool   // names that differ in case are different
}

func quotedColumn(column string) string { return "'`', REPLACE(" + column + ", '`', '``'), '`'" }

// namespaces returns those in which a taken name fails the load. A copy gets none of the names, and a whole database is new.
func (o Options) namespaces(s Selection, mysql bool) (list []namespace) {
	if s.copies() || s.As.Table == "" {
		return nil
	}
	database := Name{Database: s.As.Database}.sql() + "."
	constraints := func(kind, keyword, condition string) namespace {
		return namespace{
			kind: kind, from: "information_schema.table_constraints WHERE constraint_type = " + literal(keyword) + condition,
			database: "table_schema", table: "table_name", name: "constraint_name",
			drop: strings.Join([]string{literal("ALTER TABLE " + database), quotedColumn("table_name"), literal(" DROP " + keyword + " "), quotedColumn("constraint_name")}, ", "),
		}
	}
	// From MariaDB 12.1 on, a foreign key's name need only be unique in its table.
	list = append(list, constraints("foreign key", "FOREIGN KEY", " /*M!120100 AND FALSE */"))
	if mysql {
		list = append(list, constraints("CHECK constraint", "CHECK", ""))
	}
	if o.NeedTriggers {
		list = append(list, namespace{
			kind: "trigger", from: "information_schema.triggers WHERE TRUE", database: "event_object_schema", table: "event_object_table", name: "trigger_name",
			drop: literal("DROP TRIGGER "+database) + ", " + quotedColumn("trigger_name"), binary: !mysql,
		})
	}
	return list
}

// holders returns an expression that describes a database's objects which meet a condition, or is NULL.
func (n namespace) holders(database, condition string) string {
	return fmt.Sprintf("(SELECT CONVERT(GROUP_CONCAT('the %s ', %s, ' of the table ', %s, ' (', %s, ')' ORDER BY %s SEPARATOR ', ') USING utf8mb4) FROM %s AND %s = %s AND %s)",
		n.kind, quotedColumn(n.name), quotedColumn(n.table), n.drop, n.name, n.from, n.database, literal(database), condition)
}

// joined returns an expression for the list of all holders, or for NULL.
func joined(holders []string) string {
	return "NULLIF(CONCAT_WS(', ', " + strings.Join(holders, ", ") + "), '')"
}

// checkNames stops the dump if the destination has a name that the table needs. It follows survey and begin.
func (d *dumper) checkNames(ctx context.Context) error {
	var holders []string
	for _, n := range d.namespaces(d.Selection, d.out.mysql) {
		rows, err := d.from.all(ctx, "SELECT "+n.name+" AS name FROM "+n.from+" AND "+d.Source.matches(n.database, n.table))
		if err != nil {
			return err
		}
		var names []string
		for _, row := range rows {
			names = append(names, literal(row["name"]))
		}
		column := n.name
		if n.binary {
			column = "BINARY " + column
		}
		if names != nil {
			holders = append(holders, n.holders(d.As.Database, column+" IN ("+strings.Join(names, ", ")+")"))
		}
	}
	if holders == nil {
		return nil
	}
	d.out.send(ctx, "SET @zero_taken = CONCAT('the table needs names that are taken in its database, by ', "+joined(holders)+
		", ': run the statements in parentheses, or restore a copy with --as')")
	if d.out.err != nil {
		return d.out.err
	}
	taken, err := d.out.sink.ask(ctx, "SELECT @zero_taken AS warning FROM DUAL WHERE @zero_taken IS NOT NULL")
	if err != nil {
		return err
	}
	if taken != "" {
		return fmt.Errorf("%w %s: %s", ErrRefused, d.As, taken)
	}
	d.out.sendIf(ctx, "@zero_taken IS NULL", "DO 0", "another table has the name of a constraint or trigger: see the warning")
	return d.out.err
}

// CheckNames returns ErrRefused if another table of the destination has the name of one of the selection's constraints or
// triggers. Load checks that too, so this is for a caller that loads several selections or none.
func (o Options) CheckNames(ctx context.Context, s Selection, from, to *sql.Conn) (err error) {
	if err := s.Check(ctx, to); err != nil {
		return err
	}
	d := newDumper(s, from, loadInto(to))
	d.Options = o
	d.out.mysql, err = isMySQL(ctx, from)
	if err != nil {
		return fmt.Errorf("read the restored server: %w", err)
	}
	if _, _, err := d.survey(ctx); err != nil {
		return err
	}
	return d.checkNames(ctx)
}

// NamesAside guesses, without the backup, what CheckNames will refuse. It describes the constraints and triggers of the tables
// that look like the selected one renamed aside, such as invoices_old, or returns "". It follows [Selection.Check] on the connection.
func (o Options) NamesAside(ctx context.Context, s Selection, to *sql.Conn) (string, error) {
	mysql, err := isMySQL(ctx, to)
	if err != nil {
		return "", err
	}
	var holders []string
	for _, n := range o.namespaces(s, mysql) {
		// A name that contains its table's present name was made for that table, or RENAME TABLE has adapted it.
		holders = append(holders, n.holders(s.As.Database, fmt.Sprintf("LOCATE(%s, %s) AND NOT LOCATE(CAST(%[2]s AS BINARY), CAST(%s AS BINARY))",
			literal(s.As.Table), n.table, n.name)))
	}
	if holders == nil {
		return "", nil
	}
	return loadInto(to).ask(ctx, "SELECT COALESCE("+joined(holders)+", '')")
}
