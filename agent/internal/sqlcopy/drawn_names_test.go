package sqlcopy

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// namedObjects has a word in braces for each name.
var namedObjects = []string{
	"CREATE DATABASE {database} CHARSET utf8mb4", "USE {database}",
	"CREATE TABLE {parent} ({id} INT PRIMARY KEY, {float} FLOAT DEFAULT 1.2345678, {json} JSON, {twice} INT AS ({id} * 2) STORED)",
	"CREATE TABLE {child} ({own} INT PRIMARY KEY, {ref} INT, {up} INT, {other} INT, {size} INT, KEY {index} ({ref}), KEY {second} ({up}), UNIQUE {unique} ({other}), " +
		"CONSTRAINT {check} CHECK ({size} > 0), CHECK ({size} < 9), CONSTRAINT {key} FOREIGN KEY ({ref}) REFERENCES {parent} ({id}) ON DELETE CASCADE, " +
		"CONSTRAINT {tree} FOREIGN KEY ({up}) REFERENCES {child} ({own}), FOREIGN KEY ({other}) REFERENCES {parent} ({id}))",
	"CREATE TABLE {parts} ({id} INT) PARTITION BY RANGE ({id}) (PARTITION {low} VALUES LESS THAN (5), PARTITION {high} VALUES LESS THAN MAXVALUE)",
	"INSERT INTO {parent} ({id}, {json}) VALUES (1, '[1]')", "INSERT INTO {child} VALUES (1, 1, 1, 1, 1)", "INSERT INTO {parts} VALUES (1), (7)",
	"/*M! CREATE SEQUENCE {sequence} */", "/*M! CREATE TABLE {numbered} ({id} INT DEFAULT NEXTVAL({sequence})) */",
}

var namedPrograms = []string{
	"CREATE TRIGGER {trigger} BEFORE INSERT ON {child} FOR EACH ROW BEGIN SET NEW.{size} = 2; END",
	"CREATE FUNCTION {function}({argument} INT) RETURNS INT DETERMINISTIC COMMENT 'ü' RETURN {argument} + 1",
	"CREATE PROCEDURE {procedure}() COMMENT 'ü' BEGIN DELETE FROM {child}; END",
	"CREATE VIEW {view} AS SELECT {function}({id}) AS {alias} FROM {parent}", "CREATE VIEW {outer} AS SELECT * FROM {view}",
	"SET @mode = @@sql_mode, sql_mode = 'HIGH_NOT_PRECEDENCE,ALLOW_INVALID_DATES'",
	"CREATE EVENT {event} ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DISABLE COMMENT 'ü' DO DELETE FROM {child}",
	"SET sql_mode = @mode",
}

var namedProbes = []string{
	"SHOW FULL TABLES", "SHOW CREATE TABLE {parent}", "SHOW CREATE TABLE {child}", "SHOW CREATE TABLE {parts}",
	"SELECT * FROM {parent}, {child}, {parts} PARTITION ({high}), {outer}",
	"SHOW CREATE FUNCTION {function}", "SHOW CREATE PROCEDURE {procedure}", "SHOW CREATE EVENT {event}",
	"SELECT table_name, view_definition FROM information_schema.views WHERE table_schema = DATABASE() ORDER BY 1",
	"SELECT trigger_name, event_object_table, action_statement FROM information_schema.triggers WHERE trigger_schema = DATABASE()",
	"BEGIN", "INSERT INTO {child} VALUES (2, 1, 1, NULL, 1)", "SELECT * FROM {child} ORDER BY 1", "ROLLBACK",
	"/*M! SHOW CREATE TABLE {numbered} */",
}

var (
	placeholder = regexp.MustCompile(`\{\w+\}`)
	onlyMariaDB = regexp.MustCompile(`^/\*M! (.*) \*/$`)
)

func (r rig) drawnNames(t *testing.T) {
	fixed := append([]string{"\\\n"}, pieces...)
	if testing.Short() {
		fixed = []string{"`", `\`, "\n", "\\\n"}
	}
	for _, piece := range fixed {
		r.round(t, fmt.Sprintf("only %x", piece), func(d *drawing) { d.copyNamed(func() string { return piece + "a" }) })
	}
	r.round(t, "latin1", func(d *drawing) {
		d.latin1 = true
		d.copyNamed(func() string { return "ü" })
	})
	r.draw(t, 2, func(d *drawing) { d.copyNamed(func() string { return d.text(2) }) })
}

// copyNamed gives each object a name of two parts, with a number between them that makes it unique.
func (d *drawing) copyNamed(part func() string) {
	names := map[string]string{}
	name := func(object string) string {
		number := len(names)
		for !d.accepted(names[object]) {
			names[object] = fmt.Sprintf("%s%02dx%s", part(), number, part())
		}
		d.unprintable = d.unprintable || d.from.Pick("", "mysql") != "" && strings.Contains(names[object], "\\\n")
		return sqlquote.Name(names[object])
	}
	spell := func(templates []string) (statements []string) {
		for _, text := range templates {
			text = onlyMariaDB.ReplaceAllString(text, d.from.Pick("$1", "DO 0"))
			statements = append(statements, placeholder.ReplaceAllStringFunc(text, name))
		}
		return statements
	}
	statements := spell(namedObjects)
	d.database, d.tables, d.probes = names["{database}"], []string{names["{child}"], names["{parent}"]}, spell(namedProbes)
	d.t.Logf("%q", names)
	for _, text := range spell(namedPrograms) {
		charset := "utf8mb4"
		if d.latin1 && !strings.HasPrefix(text, "CREATE VIEW") { // no server can read such a view
			charset, text = "latin1", strings.ReplaceAll(text, "ü", "\xfc")
		}
		statements = append(statements, "SET NAMES "+charset, text)
	}
	d.exec(d.from, statements...)
	d.copyInEveryWay()
}

// accepted reports whether the source takes a name. In a program, MySQL garbles one with a backtick and a character outside ASCII.
func (d *drawing) accepted(name string) bool {
	garbled := strings.Contains(name, "`") && strings.ContainsAny(name, d.from.Pick("", "ü€表"))
	return name != "" && name == strings.TrimRight(name, " \t\n") && !garbled
}
