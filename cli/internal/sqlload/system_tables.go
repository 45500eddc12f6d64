package sqlload

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// The first columns of the tables of the database mysql that the loader reads.
var columns = map[string][]string{
	"user": {"host", "user"}, "global_priv": {"host", "user"},
	"proc": strings.Fields(`db name type specific_name language access deterministic security parameters returns body definer created modified
		sql_mode comment character_set_client collation_connection db_collation body_utf8 aggregate`),
}

type row map[string]string

// program is a routine. Without --routines, MariaDB's --all-databases has it only as a row of mysql.proc.
type program struct {
	database   string
	statements []string
}

// readSystemTable takes what the applications need from an INSERT that is left out.
func (l *loader) readSystemTable(table string, s *tokens) {
	l.report.TimeZones = l.report.TimeZones || table == "time_zone_name"
	if table == "proc" {
		l.report.noteDumped("routines")
	}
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
			r["sql_mode"] = settableMode(r["sql_mode"])
			l.programs = append(l.programs, r.routine())
		default:
			l.report.noteAccount(r["user"], r["host"])
		}
	}
}

// settableMode turns the column sql_mode into a value of that variable. One mode has another name there.
func settableMode(column string) string {
	modes := strings.Split(column, ",")
	if i := slices.Index(modes, "INVALID_DATES"); i >= 0 {
		modes[i] = "ALLOW_INVALID_DATES"
	}
	return strings.Join(modes, ",")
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

func (r row) comment() string {
	text := strings.ReplaceAll(r["comment"], "'", "''")
	if !strings.Contains(r["sql_mode"], "NO_BACKSLASH_ESCAPES") {
		text = strings.ReplaceAll(text, `\`, `\\`)
	}
	return " COMMENT '" + text + "'"
}

// program returns the statements that a dump with --routines would have.
func (r row) program(kind, head string) program {
	var set, restore []string
	for _, name := range []string{"sql_mode", "character_set_client", "collation_connection"} {
		if value, has := r[name]; has && (value != "" || name == "sql_mode") {
			set = append(set, fmt.Sprintf("@zero_%s = @@%[1]s, %[1]s = '%s'", name, strings.ReplaceAll(value, "'", "''")))
			restore = append(restore, fmt.Sprintf("%s = @zero_%[1]s", name))
		}
	}
	at := max(strings.LastIndexByte(r["definer"], '@'), 0)
	create := "CREATE DEFINER=" + sqlquote.Name(r["definer"][:at])
	if host := strings.TrimPrefix(r["definer"][at:], "@"); host != "" {
		create += "@" + sqlquote.Name(host)
	}
	if r["aggregate"] == "GROUP" {
		create += " AGGREGATE"
	}
	name := sqlquote.Name(r["name"])
	return program{r["db"], []string{
		"SET " + strings.Join(set, ", "), "DROP " + kind + " IF EXISTS " + name,
		create + " " + kind + " " + name + head + "\n" + r["body"], "SET " + strings.Join(restore, ", "),
	}}
}

// createPrograms creates and forgets those of a database.
func (l *loader) createPrograms(ctx context.Context, database string) error {
	due := func(p program) bool { return p.database == database }
	for _, p := range l.programs {
		if !due(p) {
			continue
		}
		for _, text := range p.statements {
			if err := l.take(ctx, tokensOf(text, l.mode)); err != nil {
				return fmt.Errorf("a row of mysql.proc: %w", err)
			}
		}
	}
	l.programs = slices.DeleteFunc(l.programs, due)
	return nil
}
