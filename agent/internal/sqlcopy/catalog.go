package sqlcopy

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// object is a database, or something in one.
type object struct {
	dump.Name
	kind      string // as in SHOW CREATE
	tableType string
	text      string // the statement that creates it
	shown     record // the row of SHOW CREATE
}

func (o object) String() string { return "the " + strings.ToLower(o.kind) + " " + o.Name.String() }

func (o object) quoted() string {
	if o.Table == "" {
		return sqlquote.Name(o.Database)
	}
	return sqlquote.Name(o.Database) + "." + sqlquote.Name(o.Table)
}

// counter matches the only part of a table's definition that an INSERT changes.
var counter = regexp.MustCompile(`(?m)^(\)(?: /\*[^*]*\*/)? ENGINE=\w+)( AUTO_INCREMENT=\d+)`)

func (o object) definition() string { return counter.ReplaceAllString(o.text, "$1") }

// notOfLogins leaves out the procedures with which proxies check logins. Each agent writes them for its own fleet's key, outside
// the binary log and at any time.
const notOfLogins = " AND NOT (BINARY routine_schema = '" + core.ChecksDatabase + "' AND LEFT(routine_name, 5) = 'zero_')"

// objectLists are in the order of creation. Tables use sequences, views use functions, and triggers fire in that order.
var objectLists = []string{
	"SELECT 'DATABASE' AS kind, schema_name AS db FROM information_schema.schemata WHERE schema_name NOT LIKE '#mysql50#%' AND BINARY schema_name" + notSystem,
	"SELECT 'SEQUENCE' AS kind, table_schema AS db, table_name AS name, table_type AS type FROM information_schema.tables " +
		"WHERE table_type = 'SEQUENCE' AND BINARY table_schema" + notSystem,
	// A provider's own tables in mysql, such as its heartbeat, are written through the binary log too.
	"SELECT 'TABLE' AS kind, table_schema AS db, table_name AS name, table_type AS type FROM information_schema.tables " +
		"WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND (table_schema = 'mysql' AND engine = 'InnoDB' OR BINARY table_schema" + notSystem + ") ORDER BY 2, 3",
	"SELECT routine_type AS kind, routine_schema AS db, routine_name AS name FROM information_schema.routines WHERE BINARY routine_schema" + notSystem + notOfLogins + " ORDER BY 1",
	"SELECT 'VIEW' AS kind, table_schema AS db, table_name AS name FROM information_schema.tables WHERE table_type = 'VIEW' AND BINARY table_schema" + notSystem,
	"SELECT 'TRIGGER' AS kind, trigger_schema AS db, trigger_name AS name FROM information_schema.triggers WHERE BINARY trigger_schema" + notSystem + " ORDER BY action_order",
	"SELECT 'EVENT' AS kind, event_schema AS db, event_name AS name FROM information_schema.events WHERE BINARY event_schema" + notSystem,
}

// catalog is what a snapshot does not cover.
type catalog struct {
	objects []object
	grants  map[string][]string // rows as SQL, by table
}

func (c catalog) of(kinds ...string) []object {
	return slices.DeleteFunc(slices.Clone(c.objects), func(o object) bool { return !slices.Contains(kinds, o.kind) })
}

func (l *loader) readCatalog(ctx context.Context) (c catalog, err error) {
	for _, query := range objectLists {
		rows, err := l.side.query(ctx, query)
		if err != nil {
			return c, err
		}
		for _, row := range rows {
			if _, builtIn := l.system[row["name"]]; builtIn && row["db"] == "mysql" {
				continue
			}
			o, err := l.side.show(ctx, object{Name: dump.Name{Database: row["db"], Table: row["name"]}, kind: row["kind"], tableType: row["type"]})
			if err != nil {
				return c, err
			}
			c.objects = append(c.objects, o)
		}
	}
	if err := l.side.checkEngines(ctx); err != nil {
		return c, err
	}
	c.grants, err = l.readGrants(ctx)
	return c, err
}

// show returns the object with its present definition.
func (s session) show(ctx context.Context, o object) (object, error) {
	isPackage := strings.HasPrefix(o.kind, "PACKAGE")
	if isPackage {
		if err := s.exec(ctx, "SET sql_mode='ORACLE'"); err != nil {
			return o, err
		}
	}
	rows, err := s.query(ctx, "SHOW CREATE "+o.kind+" "+o.quoted())
	if err != nil {
		return o, err
	}
	o.text = ""
	for _, row := range rows {
		for column, value := range row {
			if strings.HasPrefix(column, "Create ") || column == "SQL Original Statement" {
				o.text, o.shown = value, row
			}
		}
	}
	switch {
	case o.text == "":
		return o, fmt.Errorf("the source hides the definition of %s: grant SELECT ON *.* to the account itself, and not through a role", o)
	case o.kind == "VIEW": // the server prints a view anew
		o.shown["character_set_client"] = "utf8mb4"
	case isPackage:
		err = s.exec(ctx, "SET "+readingMode)
	}
	return o, err
}

// equals names a difference from a later catalog.
func (c catalog) equals(later catalog) error {
	gone := map[string]string{}
	for _, o := range c.objects {
		gone[o.String()] = o.definition()
	}
	for _, o := range later.objects {
		if gone[o.String()] != o.definition() {
			return changed(o.String())
		}
		delete(gone, o.String())
	}
	for name := range gone {
		return changed(name)
	}
	for table, rows := range c.grants {
		if !slices.Equal(rows, later.grants[table]) {
			return changed("an account in mysql." + table)
		}
	}
	return nil
}

func changed(what string) error {
	return fmt.Errorf("%s changed at the source during the dump: repeat the copy while no schema change runs there", what)
}
