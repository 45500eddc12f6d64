package sqlcopy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/internal/upstream"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Accounts are copied as rows. Statements would fail on a grant for a dropped table, or on a provider's own privilege.
var (
	mariaDBGrants = []string{"global_priv", "db", "tables_priv", "columns_priv", "procs_priv", "proxies_priv", "roles_mapping"}
	mysqlGrants   = []string{"user", "db", "tables_priv", "columns_priv", "procs_priv", "proxies_priv", "global_grants", "role_edges", "default_roles", "password_history"}
	zoneTables    = []string{"time_zone", "time_zone_name", "time_zone_transition", "time_zone_transition_type", "time_zone_leap_second"}
)

const rowsPerInsert = 500

// copiedAccounts returns the condition for the rows of a grant table. root@localhost belongs to the source's host.
func copiedAccounts(table string) string {
	user, host := "User", "Host"
	if table == "role_edges" {
		user, host = "TO_USER", "TO_HOST"
	}
	return fmt.Sprintf("%s NOT IN (%s) AND NOT (%[1]s IN ('root', 'mysql') AND %[3]s IN ('localhost', '127.0.0.1', '::1'))", user, upstream.ForeignUsers, host)
}

// findSystemTables lists the new server's tables in mysql, each with the columns that the source's version has too.
func (l *loader) findSystemTables(ctx context.Context) error {
	const query = "SELECT table_name AS tab, LOWER(column_name) AS col FROM information_schema.columns WHERE table_schema = 'mysql'"
	theirs, err := l.side.query(ctx, query)
	if err != nil {
		return err
	}
	own, err := child.Query(ctx, l.to, query)
	l.system = map[string][]string{}
	for _, c := range own {
		columns := l.system[c["tab"]]
		if slices.ContainsFunc(theirs, func(t record) bool { return t["tab"] == c["tab"] && t["col"] == c["col"] }) {
			columns = append(columns, sqlquote.Name(c["col"]))
		}
		l.system[c["tab"]] = columns
	}
	return err
}

func (l *loader) readGrants(ctx context.Context) (grants map[string][]string, err error) {
	tables := mariaDBGrants
	if l.side.mysql {
		tables = mysqlGrants
	}
	grants = map[string][]string{}
	for _, table := range tables {
		if grants[table], err = l.readSystemRows(ctx, table, copiedAccounts(table)); err != nil {
			return nil, err
		}
	}
	return grants, nil
}

// readSystemRows returns the rows of a table in mysql as sorted SQL.
func (l *loader) readSystemRows(ctx context.Context, table, condition string) (values []string, _ error) {
	columns := l.system[table]
	if len(columns) == 0 {
		return nil, fmt.Errorf("the source shows no table mysql.%s, so the copy would be incomplete: the account needs SELECT ON mysql.*, and the source %s or newer",
			table, l.side.pick("MariaDB 10.4", "MySQL 8.0"))
	}
	var reads []string
	for _, c := range columns {
		reads = append(reads, "IFNULL(HEX(CONCAT("+c+")), 'NULL')")
	}
	rows, err := l.side.list(ctx, "SELECT CONCAT_WS(',', "+strings.Join(reads, ", ")+") AS hex FROM mysql."+table+" WHERE "+condition)
	if err != nil {
		return nil, fmt.Errorf("read mysql.%s, for which the account needs SELECT ON mysql.*: %w", table, err)
	}
	for _, row := range rows {
		fields := strings.Split(row, ",")
		for i, field := range fields {
			if field != "NULL" {
				fields[i] = "CONVERT(X'" + field + "' USING utf8mb4)"
			}
		}
		values = append(values, "("+strings.Join(fields, ",")+")")
	}
	slices.Sort(values)
	return values, nil
}

func (l *loader) writeSystemRows(ctx context.Context, table string, rows []string) error {
	for batch := range slices.Chunk(rows, rowsPerInsert) {
		statement := "REPLACE INTO mysql." + table + " (" + strings.Join(l.system[table], ",") + ") VALUES " + strings.Join(batch, ",")
		if _, err := l.to.ExecContext(ctx, statement); err != nil { // the statement has hashes of passwords
			return fmt.Errorf("fill mysql.%s: %w", table, err)
		}
	}
	return nil
}

// loadSystem gives the new server the accounts and the named time zones.
func (l *loader) loadSystem(ctx context.Context, c catalog) error {
	for table, rows := range c.grants {
		if err := l.writeSystemRows(ctx, table, rows); err != nil {
			return err
		}
	}
	for _, table := range zoneTables {
		rows, err := l.readSystemRows(ctx, table, "TRUE")
		if err == nil {
			err = l.writeSystemRows(ctx, table, rows)
		}
		if err != nil {
			return err
		}
	}
	return child.Exec(ctx, l.to, "FLUSH PRIVILEGES")
}

// warnOfGaps names what works at the source, and needs a person here.
func (l *loader) warnOfGaps(ctx context.Context) error {
	unusable := "plugin <> '' AND BINARY plugin NOT IN (SELECT BINARY plugin_name FROM information_schema.plugins WHERE plugin_status = 'ACTIVE')"
	if l.side.mysql && l.options["loose_mysql_native_password"] != "ON" { // a private server always has it
		unusable += " OR plugin = 'mysql_native_password'"
	}
	var definers []string
	for _, table := range []string{"views", "routines", "triggers", "events"} {
		definers = append(definers, "SELECT BINARY definer AS name FROM information_schema."+table)
	}
	for _, gap := range []struct{ text, query string }{
		{"these accounts cannot log in until this site's servers load their plugins: ",
			"SELECT CONCAT(User, '@', Host, ' (', plugin, ')') AS name FROM mysql.user WHERE " + unusable},
		{"views or stored programs have definers that the copy lacks, so give them others at the source: ",
			"SELECT name FROM (" + strings.Join(definers, " UNION ") + ") d WHERE LEFT(name, 5) <> 'zero_' AND name NOT IN (SELECT BINARY CONCAT(User, '@', Host) FROM mysql.user)"},
	} {
		rows, err := child.Query(ctx, l.to, gap.query)
		if err != nil {
			return err
		}
		var names []string
		for _, row := range rows {
			names = append(names, row["name"])
		}
		l.warn(gap.text, names)
	}
	functions, err := l.side.list(ctx, "SELECT name FROM mysql.func")
	l.warn("the copy lacks the source's loadable functions, so install those that the applications use: ", functions)
	return err
}

func (l *loader) warn(text string, names []string) {
	if len(names) > 0 {
		l.Warnings = append(l.Warnings, text+omittedtables.List(names))
	}
}
