package core

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// A copy of another fleet's data gets this server's accounts as rows of the grant tables. Unlike SHOW GRANTS, the rows have
// a rotation's second password, and writing them needs neither a loaded plugin nor the right to grant PROXY (R51).

// usualUsers are zero's accounts under their default names, which a copy loses even if this fleet has chosen others.
var usualUsers = []string{"zero_agent", "zero_repl", "zero_backup", "zero_import", ProbeUser, CloneUser, VerifyUser}

// Carried is what a copy of a standby's source takes from the server whose data it replaces.
type Carried struct {
	Users  []string // zero's: all their accounts are replaced
	Admins []string // only their accounts for local logins are replaced, because applications may use the others
}

// isAny is a condition on a column's bytes.
func isAny(column string, values ...string) string {
	list := []string{"NULL"}
	for _, value := range values {
		if value != "" {
			list = append(list, fmt.Sprintf("X'%x'", value))
		}
	}
	return "CAST(" + column + " AS BINARY) IN (" + strings.Join(list, ",") + ")"
}

// Script returns SQL that replaces a copy's rows of these accounts, with one statement on each line. tables are the
// grant tables, with that of the passwords first.
func (a Carried) Script(ctx context.Context, c *Session, tables ...string) (string, error) {
	where := isAny("User", slices.Concat(a.Users, usualUsers)...) // R51
	local := isAny("Host", "localhost", "127.0.0.1", "::1")
	admins, err := c.Query(ctx, "list the administrator's accounts", fmt.Sprintf(
		"SELECT User, Host FROM mysql.%[1]s WHERE %[2]s AND (%[3]s OR User NOT IN (SELECT User FROM mysql.%[1]s WHERE %[3]s)) ORDER BY 1, 2",
		tables[0], isAny("User", a.Admins...), local))
	if err != nil {
		return "", err
	}
	for _, admin := range admins {
		where += " OR " + isAny("User", admin["User"]) + " AND " + isAny("Host", admin["Host"])
	}
	var script strings.Builder
	for _, table := range tables {
		rows, err := c.CarryRows(ctx, table, where)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&script, "DELETE FROM mysql.%s WHERE %s;\n%s", table, where, rows)
	}
	return script.String() + "FLUSH PRIVILEGES;\n", nil
}

// unfencedPriv has the bit of READ_ONLY ADMIN again for a member of accounts.RepairRole, because roles are not carried.
const unfencedPriv = "IF((User, Host) IN (SELECT User, Host FROM mysql.roles_mapping WHERE Role = '" + accounts.RepairRole + "'), " +
	"JSON_SET(Priv, '$.access', CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) | 1 << 33), Priv)"

// CarryRows returns a line of SQL for each matching row of a table in the database mysql, and nothing for a table that the
// agent may not read.
func (c *Session) CarryRows(ctx context.Context, table, where string) (string, error) {
	what := "read mysql." + table
	columns, err := c.Query(ctx, what, "SELECT COLUMN_NAME AS name, DATA_TYPE AS type FROM information_schema.COLUMNS "+
		"WHERE TABLE_SCHEMA='mysql' AND TABLE_NAME=? AND COLUMN_NAME <> 'Timestamp' ORDER BY ORDINAL_POSITION", table)
	if err != nil || len(columns) == 0 {
		return "", err
	}
	var names, values []string
	for _, column := range columns {
		name := sqlquote.Name(column["name"])
		names = append(names, name)
		if table == "global_priv" && column["name"] == "Priv" {
			name = unfencedPriv
		}
		literal := "CONCAT('_utf8mb4 X''', HEX(CONVERT(" + name + " USING utf8mb4)), '''')"
		if column["type"] == "timestamp" { // its text depends on time_zone, which a standby takes from its source
			literal = "CONCAT('FROM_UNIXTIME(NULLIF(', UNIX_TIMESTAMP(" + name + "), ', 0))')"
		}
		values = append(values, "IF("+name+" IS NULL, 'NULL', "+literal+")")
	}
	rows, err := c.Query(ctx, what, "SELECT CONCAT_WS(',', "+strings.Join(values, ", ")+") AS v FROM mysql."+table+" WHERE "+where)
	var lines []string
	for _, row := range rows {
		lines = append(lines, fmt.Sprintf("REPLACE INTO mysql.%s (%s) VALUES (%s);\n", table, strings.Join(names, ","), row["v"]))
	}
	slices.Sort(lines) // two readings are compared
	return strings.Join(lines, ""), err
}

// DropChecks makes way for this fleet's procedures, whose definer may differ. The grants on their database stay.
const DropChecks = "DROP DATABASE IF EXISTS " + ChecksDatabase + ";\n"

// ChecksParams returns the accounts that the procedures of ChecksDatabase name. Strict says whether the agent sees those
// procedures. users is the table of the passwords.
func (c *Session) ChecksParams(ctx context.Context, users string) (InitParams, error) {
	v, err := c.One(ctx, "look for "+ChecksDatabase, "SELECT CURRENT_USER() AS agent, "+
		"(SELECT MIN(Host) FROM mysql."+users+" WHERE User='"+ProbeUser+"') AS probe, "+
		"(SELECT COUNT(*) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA='"+ChecksDatabase+"') AS routines")
	if err != nil {
		return InitParams{}, err
	}
	user, host, _ := strings.Cut(v["agent"], "@")
	p := InitParams{AgentUser: user, AgentHosts: []string{host}, Strict: v["routines"] != "0"}
	if HostPattern.MatchString(v["probe"]) {
		p.ProbeUser, p.ProbeHost = ProbeUser, v["probe"]
	}
	if p.Strict && !(UserPattern.MatchString(user) && HostPattern.MatchString(host)) {
		return p, fmt.Errorf("the agent's account %q has a name that `zeroagent init` would refuse", Clip(v["agent"]))
	}
	return p, nil
}
