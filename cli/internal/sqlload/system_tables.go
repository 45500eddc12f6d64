package sqlload

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

const event = "EVENT"

// The first columns of the tables of the database mysql that the loader reads.
var columns = map[string][]string{
	"user": {"host", "user"}, "global_priv": {"host", "user"},
	"proc": strings.Fields(`db name type specific_name language access deterministic security parameters returns body definer created modified
		sql_mode comment character_set_client collation_connection db_collation body_utf8 aggregate`),
	"event": strings.Fields(`db name body definer execute_at interval unit created modified last_executed starts ends status on_completion
		sql_mode comment originator time_zone character_set_client collation_connection`),
}

type row map[string]string

// program is a routine or an event. Without --routines and --events, MariaDB's --all-databases has them only as rows of mysql.
type program struct {
	database, kind string
	statements     []string
}

// readSystemTable takes what the applications need from an INSERT that is left out.
func (l *loader) readSystemTable(table string, s *tokens) {
	l.report.TimeZones = l.report.TimeZones || table == "time_zone_name"
	if columns[table] == nil {
		return
	}
	for _, values := range s.rows() {
		r := row{}
		for i := range min(len(values), len(columns[table])) {
			r[columns[table][i]] = values[i]
		}
		switch {
		case isSystem(r["db"]):
		case table == "proc":
			l.programs = append(l.programs, r.routine())
		case table == "event":
			l.programs = append(l.programs, r.event())
		default:
			l.report.noteAccount(r["user"], r["host"])
		}
	}
}

func (r row) routine() program {
	kind, head := r["type"], ""
	if kind == "FUNCTION" || kind == "PROCEDURE" { // and no package
		head = "(" + r["parameters"] + ")"
		if kind == "FUNCTION" && strings.Contains(r["sql_mode"], "ORACLE") {
			head += " RETURN " + r["returns"]
		} else if kind == "FUNCTION" {
			head += " RETURNS " + r["returns"]
		}
		if r["deterministic"] == "YES" {
			head += " DETERMINISTIC"
		}
		head += " " + strings.ReplaceAll(r["access"], "_", " ")
	}
	return r.program(kind, head+" SQL SECURITY "+r["security"]+r.comment())
}

// event reads times in UTC, and an interval in its smallest unit.
func (r row) event() program {
	unit := strings.NewReplacer("WEEK", "DAY", "QUARTER", "MONTH").Replace(r["unit"][strings.IndexByte(r["unit"], '_')+1:])
	head := " ON SCHEDULE"
	if r["execute_at"] == "" {
		head += " EVERY " + r["interval"] + " " + unit
	}
	for _, clause := range [][2]string{{"AT", "execute_at"}, {"STARTS", "starts"}, {"ENDS", "ends"}} {
		if at := r[clause[1]]; at != "" {
			head += " " + clause[0] + " CONVERT_TZ(" + literal(at) + ", '+00:00', @@time_zone)"
		}
	}
	if r["on_completion"] == "PRESERVE" {
		head += " ON COMPLETION PRESERVE"
	}
	head += map[string]string{"DISABLED": " DISABLE", "SLAVESIDE_DISABLED": " DISABLE ON SLAVE"}[r["status"]]
	return r.program(event, head+r.comment()+" DO")
}

func (r row) comment() string {
	text := strings.ReplaceAll(r["comment"], "'", "''")
	if !strings.Contains(r["sql_mode"], "NO_BACKSLASH_ESCAPES") {
		text = strings.ReplaceAll(text, `\`, `\\`)
	}
	return " COMMENT '" + text + "'"
}

// program returns the statements that a dump with --routines and --events would have.
func (r row) program(kind, head string) program {
	var set, restore []string
	for _, name := range []string{"sql_mode", "time_zone", "character_set_client", "collation_connection"} {
		if value, has := r[name]; has && (value != "" || name == "sql_mode") {
			set = append(set, fmt.Sprintf("@zero_%s = @@%[1]s, %[1]s = '%s'", name, strings.ReplaceAll(value, "'", "''")))
			restore = append(restore, fmt.Sprintf("%s = @zero_%[1]s", name))
		}
	}
	at := max(strings.LastIndexByte(r["definer"], '@'), 0)
	create := "CREATE DEFINER=" + identifier(r["definer"][:at])
	if host := strings.TrimPrefix(r["definer"][at:], "@"); host != "" {
		create += "@" + identifier(host)
	}
	if r["aggregate"] == "GROUP" {
		create += " AGGREGATE"
	}
	name := identifier(r["name"])
	return program{r["db"], kind, []string{
		"SET " + strings.Join(set, ", "), "DROP " + kind + " IF EXISTS " + name,
		create + " " + kind + " " + name + head + "\n" + r["body"], "SET " + strings.Join(restore, ", "),
	}}
}

// createPrograms creates and forgets those that are due.
func (l *loader) createPrograms(ctx context.Context, due func(program) bool) error {
	for _, p := range l.programs {
		if !due(p) {
			continue
		}
		l.current = p.database
		for _, text := range p.statements {
			if err := l.take(ctx, &tokens{text: text, mode: l.mode}); err != nil {
				return fmt.Errorf("a row of mysql.proc or mysql.event: %w", err)
			}
		}
	}
	l.programs = slices.DeleteFunc(l.programs, due)
	return nil
}
