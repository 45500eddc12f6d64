package compare

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// The kinds of objects.
const (
	kindDatabase = "database"
	kindTable    = api.DifferentTable
	kindView     = "view"
	kindTrigger  = "trigger"
	kindRoutine  = "routine"
	kindEvent    = "event"
)

// ownSchemas belong to each server alone.
var ownSchemas = []string{"mysql", "sys", "information_schema", "performance_schema", mysql.ChecksDatabase}

// object is something with a definition. A database has no Name. Routines of one name are one object.
type object struct{ Schema, Name, Kind string }

func (o object) String() string {
	if o.Name == "" || o.Kind == "" {
		return o.Schema
	}
	return o.Schema + "." + o.Name
}

func (o object) identifier() string { return sqlquote.Name(o.Schema) + "." + sqlquote.Name(o.Name) }

// compare gives the order of a comparison.
func (o object) compare(p object) int {
	return cmp.Or(cmp.Compare(o.Schema, p.Schema), cmp.Compare(o.Name, p.Name), cmp.Compare(o.Kind, p.Kind))
}

// schemas lists the users' databases. MariaDB shows a directory such as lost+found with the prefix #mysql50#.
func (s *server) schemas(ctx context.Context) (names []string, err error) {
	err = s.each(ctx, "SHOW DATABASES", func(_, row []string) {
		if !slices.Contains(ownSchemas, row[0]) && !strings.HasPrefix(row[0], "#mysql50#") && row[0] != "lost+found" {
			names = append(names, row[0])
		}
	})
	return names, err
}

// nameList is a list of names that one statement reads. All but listDatabases cover one database.
type nameList int

const (
	listDatabases nameList = iota
	listTablesAndViews
	listNontransactional
	listTriggers
	listRoutines
	listEvents
	listChanged // see changedTables
)

// entry is an object in a nameList.
type entry struct {
	object
	table   string // of a trigger, on some server when it was listed
	partial bool   // some server did not list it
	ahead   bool   // the primary has changed it later than a replica
}

// selectVia begins a query of information_schema. If one database has most objects, MySQL scans those of all databases for each of
// the others. These hints make it begin at the database and follow the indexes. They use the aliases in information_schema's views,
// and an unknown alias is only a warning.
func (s *server) selectVia(aliases string) string {
	return s.pick("SELECT ", "SELECT /*+ JOIN_PREFIX(cat,sch,"+aliases+") SET_VAR(max_seeks_for_key=1) */ ")
}

// listQuery selects names of one kind. A second column has the type of a table, which may be VIEW, or the table of a trigger.
func (s *server) listQuery(l nameList, schema string) (query, kind string) {
	in := quote(schema)
	switch l {
	case listTablesAndViews: // MariaDB's information_schema would parse each table's definition
		return s.pick("SHOW FULL TABLES FROM "+sqlquote.Name(schema), s.selectVia("tbl")+"table_name, table_type FROM information_schema.tables WHERE table_schema="+in), kindTable
	case listNontransactional:
		return s.selectVia("tbl") + "table_name, table_type" + nontransactionalTables + " AND table_schema=" + in, kindTable
	case listTriggers:
		return s.selectVia("tbl,trg") + "trigger_name, event_object_table FROM information_schema.triggers WHERE event_object_schema=" + in, kindTrigger
	case listRoutines:
		return s.selectVia("rtn") + s.pick("name FROM mysql.proc WHERE db=", "routine_name FROM information_schema.routines WHERE routine_schema=") + in, kindRoutine
	default:
		return s.selectVia("evt") + s.pick("name FROM mysql.event WHERE db=", "event_name FROM information_schema.events WHERE event_schema=") + in, kindEvent
	}
}

// list reads a list of names. A database that does not exist has no objects.
func (s *server) list(ctx context.Context, l nameList, schema string) (entries []entry, _ error) {
	if l == listDatabases {
		names, err := s.schemas(ctx)
		for _, name := range names {
			entries = append(entries, entry{object: object{name, "", kindDatabase}})
		}
		return entries, err
	}
	query, kind := s.listQuery(l, schema)
	rows, err := s.dictionary(ctx, query)
	if isOneOf(err, []uint16{noSuchDatabase}) {
		return nil, nil
	}
	for _, r := range rows {
		e := entry{object: object{schema, r[0], kind}}
		switch {
		case kind == kindTrigger:
			e.table = r[1]
		case kind == kindTable && r[1] == "VIEW":
			e.Kind = kindView
		}
		entries = append(entries, e)
	}
	return entries, err
}

// definitionQuery selects an object's name, the table on which it depends, the text that the server has composed, and further
// attributes. An event's status and times are left out: a replica disables it, and reads them in its own zone.
// The conditions let the server find the object without reading the others of its kind.
func (s *server) definitionQuery(o object) string {
	where := func(schema, name string) string {
		return " WHERE " + schema + "=" + quote(o.Schema) + " AND " + name + "=" + quote(o.Name)
	}
	switch o.Kind {
	case kindDatabase:
		return "SELECT '', '', default_collation_name FROM information_schema.schemata WHERE schema_name=" + quote(o.Schema) + " AND BINARY schema_name=" + quote(o.Schema)
	case kindView:
		return "SELECT table_name, '', view_definition, definer, security_type, check_option FROM information_schema.views" + where("table_schema", "table_name")
	case kindTrigger:
		return "SELECT trigger_name, event_object_table, sql_mode, definer, action_timing, event_manipulation, action_order, action_statement " +
			"FROM information_schema.triggers" + where("event_object_schema", "trigger_name")
	case kindRoutine:
		ofType := func(routineType string) string { // MySQL's index has the type before the name
			return "SELECT routine_name, '', CONCAT_WS(' ', sql_mode, (SELECT GROUP_CONCAT(CONCAT_WS(' ', parameter_mode, parameter_name, p.dtd_identifier) ORDER BY ordinal_position) " +
				"FROM information_schema.parameters p" + where("specific_schema", "p.specific_name") + " AND p.routine_type=" + quote(routineType) + ")), " +
				"definer, routine_type, security_type, is_deterministic, routine_definition FROM information_schema.routines" + where("routine_schema", "routine_name") +
				" AND routine_type=" + quote(routineType)
		}
		return s.pick("SELECT name, '', CONCAT(returns, sql_mode), definer, type, security_type, is_deterministic, param_list, body FROM mysql.proc"+where("db", "name"),
			ofType("FUNCTION")+" UNION ALL "+ofType("PROCEDURE"))
	}
	return s.pick("SELECT name, '', sql_mode, definer, interval_value, interval_field, on_completion, body FROM mysql.event"+where("db", "name"),
		"SELECT event_name, '', sql_mode, definer, interval_value, interval_field, on_completion, event_definition FROM information_schema.events"+where("event_schema", "event_name"))
}

// define reads the definition of anything but a table, for which there is describe.
func (s *server) define(ctx context.Context, e entry) (definition, error) {
	query := s.definitionQuery(e.object)
	if e.Kind != kindTrigger {
		return s.readDefinition(ctx, query, e.Name)
	}
	// Without a trigger's table, information_schema searches all tables. Only a trigger that is on another table needs that.
	d, err := s.readDefinition(ctx, query+" AND event_object_table="+quote(e.table), e.Name)
	if err != nil || d.exists() {
		return d, err
	}
	const noSuchTrigger = 1360
	err = s.exec(ctx, "SHOW CREATE TRIGGER "+e.identifier())
	switch {
	case isOneOf(err, []uint16{noSuchTrigger, noSuchDatabase}):
		return definition{}, nil
	case endsSlice(err):
		return definition{}, err
	}
	return s.readDefinition(ctx, query, e.Name) // also after another error, which leaves open whether the trigger exists
}

func (s *server) readDefinition(ctx context.Context, query, name string) (d definition, _ error) {
	rows, err := s.dictionary(ctx, query)
	for _, r := range rows {
		if r[0] != name { // the server may ignore case and accents
			continue
		}
		d.facts = append(d.facts, part{"the definition", digest(r[1], r[3:])})
		d.printed = append(d.printed, part{"the definition", digest(incidental.ReplaceAllString(plain(r[2]), ""))})
		d.table = r[1]
	}
	return d, err
}

var usersTables = " FROM information_schema.tables WHERE table_type<>'VIEW' AND table_schema NOT IN ('" + strings.Join(ownSchemas, "','") + "')"

var nontransactionalTables = usersTables + " AND engine IN ('MyISAM','Aria','ARCHIVE','CSV')"

// nontransactional lists, in order, the tables that a crash or a copy can leave with other rows.
func (s *server) nontransactional(ctx context.Context) (tables []object, err error) {
	rows, err := s.dictionary(ctx, "SELECT table_schema, table_name"+nontransactionalTables)
	for _, r := range rows {
		tables = append(tables, object{r[0], r[1], kindTable})
	}
	slices.SortFunc(tables, object.compare)
	return tables, err
}

// estimate counts the wanted tables and their rows. It only serves the progress, so a server with very many tables may give up.
func (s *server) estimate(ctx context.Context, wanted func(object) bool) (tables int, rows int64, err error) {
	query := "SELECT table_schema, table_name, table_rows" + usersTables
	err = s.each(ctx, query, func(_, r []string) {
		if !wanted(object{r[0], r[1], kindTable}) {
			return
		}
		tables++
		if n, err := strconv.ParseInt(r[2], 10, 64); err == nil { // NULL for a table that does not open
			rows += n
		}
	})
	if endsSlice(err) {
		return 0, 0, err
	}
	return tables, rows, nil
}
