package compare

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
)

// The kinds of objects.
const (
	kindDatabase = "database"
	kindTable    = "table"
	kindView     = "view"
	kindTrigger  = "trigger"
	kindRoutine  = "routine"
	kindEvent    = "event"
)

var kinds = []string{kindDatabase, kindTable, kindView, kindTrigger, kindRoutine, kindEvent}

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

// catalogQuery selects, for a database's objects of one kind: the name, the table on which it depends, the text that the server has
// composed, and further attributes. An event's status and times are left out: a replica disables it, and reads them in its own zone.
func (s *server) catalogQuery(kind string) string {
	switch kind {
	case kindDatabase:
		return "SELECT '', '', default_collation_name FROM information_schema.schemata WHERE BINARY schema_name="
	case kindTable:
		return "SELECT table_name, '', '' FROM information_schema.tables WHERE table_type<>'VIEW' AND table_schema="
	case kindView:
		return "SELECT table_name, '', view_definition, definer, security_type, check_option FROM information_schema.views WHERE table_schema="
	case kindTrigger:
		return "SELECT trigger_name, event_object_table, sql_mode, definer, action_timing, event_manipulation, action_order, action_statement " +
			"FROM information_schema.triggers WHERE event_object_schema="
	case kindRoutine:
		return s.pick("SELECT name, '', CONCAT(returns, sql_mode), definer, type, security_type, is_deterministic, param_list, body FROM mysql.proc WHERE db=",
			"SELECT routine_name, '', CONCAT_WS(' ', sql_mode, (SELECT GROUP_CONCAT(CONCAT_WS(' ', parameter_mode, parameter_name, p.dtd_identifier) ORDER BY ordinal_position) "+
				"FROM information_schema.parameters p WHERE specific_schema=routine_schema AND p.specific_name=r.specific_name AND p.routine_type=r.routine_type)), "+
				"definer, routine_type, security_type, is_deterministic, routine_definition FROM information_schema.routines r WHERE routine_schema=")
	}
	return s.pick("SELECT name, '', sql_mode, definer, interval_value, interval_field, on_completion, body FROM mysql.event WHERE db=",
		"SELECT event_name, '', sql_mode, definer, interval_value, interval_field, on_completion, event_definition FROM information_schema.events WHERE event_schema=")
}

// catalog returns a database's objects of some kinds. Only describe gives the whole definition of a table.
func (s *server) catalog(ctx context.Context, schema string, kinds ...string) (map[object]definition, error) {
	all := map[object]definition{}
	for _, kind := range kinds {
		rows, err := s.dictionary(ctx, s.catalogQuery(kind)+quote(schema))
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			o := object{schema, r[0], kind}
			d := all[o]
			d.facts = append(d.facts, part{"the definition", digest(r[1], r[3:])})
			d.printed = append(d.printed, part{"the definition", digest(incidental.ReplaceAllString(plain(r[2]), ""))})
			d.table = r[1]
			all[o] = d
		}
	}
	return all, nil
}

var usersTables = " FROM information_schema.tables WHERE table_type<>'VIEW' AND table_schema NOT IN ('" + strings.Join(ownSchemas, "','") + "')"

// nontransactional lists, in order, the tables that a crash or a copy can leave with other rows.
func (s *server) nontransactional(ctx context.Context) (tables []object, err error) {
	rows, err := s.dictionary(ctx, "SELECT table_schema, table_name"+usersTables+" AND engine IN ('MyISAM','Aria','ARCHIVE','CSV')")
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
