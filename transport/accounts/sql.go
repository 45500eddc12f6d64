package accounts

import (
	"fmt"
	"strings"
)

// listColumns is the number of columns in the answers to Query and CallList: a kind, a user, a host, an object and a value.
const listColumns = 5

// The kinds of rows.
const (
	rowServer  = "server"  // the object is the flavor, and the value has settings
	rowAccount = "account" // the object has the fields of parseAccount, and the value the global privileges
	rowGlobal  = "global"  // a dynamic privilege, a default role or a PROXY grant
	rowRole    = "role"    // the object is the granted role, as name@host
	rowGrant   = "grant"   // on a database, a table, a column or a routine
)

// Query lists all accounts, for Parse. It needs SELECT on the database mysql.
func Query(mariaDB bool) string {
	anyOrder := func(names, table string) string { return " FROM mysql." + table + " JOIN " + names + " ON User = who" }
	if mariaDB {
		return listing(true, mariaDBNames("TRUE"), "TRUE", anyOrder)
	}
	return listing(false, mysqlNames("SELECT User FROM mysql.user"), "TRUE", anyOrder)
}

// listingOf lists one user, the anonymous accounts and all their roles. Unless allowed holds, it selects nothing.
func listingOf(mariaDB bool, user, allowed string) string {
	if mariaDB {
		return listing(true, mariaDBNames("(User = "+user+" OR User IN ('', 'PUBLIC')) AND "+allowed), allowed, byIndex)
	}
	// MySQL uses the index only for the column's own collation. That may add a similar name, which a List tells apart.
	names := "(SELECT CONVERT(" + user + " USING utf8mb3) COLLATE utf8mb3_bin AS who UNION SELECT '') asked"
	users := "SELECT User" + byIndex(names, "user") + " WHERE " + allowed + " UNION SELECT User FROM mysql.user WHERE " + mandatory + " AND " + allowed
	return listing(false, mysqlNames(users), allowed, byIndex)
}

// mariaDBNames defines found as the accounts for which where holds and all their roles, and wanted as their names.
// It reads the accounts' index once, because MariaDB does not reliably skip from host to host in it.
func mariaDBNames(where string) string {
	return "found (who, place) AS (SELECT User, Host FROM mysql.global_priv WHERE " + where +
		" UNION SELECT Role, '' FROM mysql.roles_mapping JOIN found ON User = who), wanted (who) AS (SELECT DISTINCT who FROM found)"
}

// mysqlNames defines wanted as the names that the query users gives, and all their roles.
func mysqlNames(users string) string {
	return "wanted (who) AS (" + users + " UNION SELECT FROM_USER FROM mysql.role_edges JOIN wanted ON TO_USER = who)"
}

// join returns a FROM clause with those rows of a grant table whose User is in the column who of names.
type join func(names, table string) string

// byIndex is the join for a few names. The only index of mysql.user begins with Host, so it tries each host with each name.
func byIndex(names, table string) string {
	switch table {
	case "user":
		return " FROM " + names + " STRAIGHT_JOIN (SELECT DISTINCT Host AS place FROM mysql.user) places STRAIGHT_JOIN mysql.user ON Host = place AND User = who"
	case "db":
		return " FROM " + names + " STRAIGHT_JOIN mysql.db ON User = who"
	}
	return " FROM mysql." + table + " JOIN " + names + " ON User = who"
}

// listing selects the accounts and grants of the wanted names. The server's row needs allowed.
func listing(mariaDB bool, names, allowed string, from join) string {
	flavor, parts, newer := "mysql", mysqlRows(from), ""
	if mariaDB {
		flavor, parts, newer = "mariadb", mariaDBRows(from), ", Delete_history_priv /*M!110301 , Show_create_routine_priv */"
	}
	grants := func(table, object, value string) string {
		// An anonymous row of mysql.db needs no account. zero's own grants give no right to a site's data.
		return row(rowGrant, "User", "Host", "CONCAT_WS('.', '"+table+"', HEX(Db)"+object+")", value) +
			from("(SELECT who FROM wanted UNION SELECT '' FROM wanted) named", table) + " WHERE Db NOT IN ('zero_checks', 'zero_markers')"
	}
	parts = append(parts,
		grants("db", "", "CONCAT("+privileges(onDatabases)+newer+")"),
		grants("tables_priv", ", HEX(Table_name)", "Table_priv"),
		grants("columns_priv", ", HEX(Table_name), HEX(Column_name)", "Column_priv"),
		grants("procs_priv", ", HEX(Routine_name), HEX(Routine_type)", "Proc_priv"),
		row(rowServer, "''", callerHost, "'"+flavor+"'", "CONCAT(@@global.skip_name_resolve + 0, @@global.require_secure_transport + 0)")+" FROM DUAL WHERE "+allowed)
	return "WITH RECURSIVE " + names + " " + strings.Join(parts, " UNION ALL ")
}

const (
	onDatabases = "Select Insert Update Delete Create Drop Grant References Index Alter Create_tmp_table Lock_tables Create_view Show_view " +
		"Create_routine Alter_routine Execute Event Trigger"
	onServer = "Reload Shutdown Process File Show_db Super Repl_slave Repl_client Create_user Create_tablespace Create_role Drop_role"

	callerHost = "SUBSTRING_INDEX(USER(), '@', -1)"

	// mandatory holds for the names in mandatory_roles, however they are quoted, and whatever their hosts are.
	mandatory = "(@@global.mandatory_roles <> '' AND User <> '' AND LOCATE(CONCAT(',', REPLACE(CAST(User AS BINARY), ' ', ''), '@'), CONCAT(',', " +
		"REPLACE(REPLACE(REPLACE(REPLACE(REPLACE(CAST(@@global.mandatory_roles AS BINARY), '`', ''), '''', ''), '\"', ''), ' ', ''), ',', '@,'), '@')) > 0)"

	// mariaDBAdmin tests the bits of SUPER and READ_ONLY ADMIN.
	mariaDBAdmin = "CAST(COALESCE(JSON_VALUE(Priv, '$.access'), 0) AS UNSIGNED) & (1 << 15 | 1 << 33) > 0"
	mariaDBHash  = "COALESCE(JSON_VALUE(Priv, '$.authentication_string'), '')"
	mysqlAdmin   = "Super_priv = 'Y'"
	mysqlHash    = "COALESCE(authentication_string, '')"
	mysqlOldHash = "JSON_UNQUOTE(JSON_EXTRACT(User_attributes, '$.additional_password'))"
)

// mariaDBOtherHash is a further password of IDENTIFIED VIA mysql_native_password OR mysql_native_password.
func mariaDBOtherHash(i int) string {
	return fmt.Sprintf("IF(JSON_VALUE(Priv, '$.auth_or[%[1]d].plugin') = '%[2]s', JSON_VALUE(Priv, '$.auth_or[%[1]d].authentication_string'), NULL)", i, Native)
}

func privileges(names string) string { return strings.ReplaceAll(names, " ", "_priv, ") + "_priv" }

// row casts each column, because the grant tables have several collations.
func row(kind string, columns ...string) string {
	return "SELECT '" + kind + "', " + binary(columns...)
}

func binary(values ...string) string {
	return "CAST(" + strings.Join(values, " AS BINARY), CAST(") + " AS BINARY)"
}

func fields(values ...string) string { return "CONCAT_WS(',', " + binary(values...) + ")" }

// outline tells of a hash only whether it is empty, and the rounds and the salt of caching_sha2_password.
func outline(hash string) string {
	return fmt.Sprintf("CASE WHEN %[1]s IS NULL THEN '%[2]s' WHEN LENGTH(%[1]s) = 0 THEN '%[3]s' WHEN LEFT(%[1]s, 3) = '$A$' THEN HEX(LEFT(%[1]s, %[4]d)) ELSE '' END",
		binary(hash), noPassword, emptyPassword, saltEnd)
}

func mariaDBRows(from join) []string {
	text := func(key, otherwise string) string {
		return "COALESCE(JSON_VALUE(Priv, '$." + key + "'), " + otherwise + ")"
	}
	number := func(key string) string { return "(" + text(key, "0") + " + 0)" }
	changed := "(" + text("password_last_changed", "UNIX_TIMESTAMP()") + " + 0)"
	days := "IF(" + text("password_lifetime", "-1") + " < 0, @@global.default_password_lifetime, " + number("password_lifetime") + ")"
	// A server asks for an account's first plugin first.
	plugin := "IF(" + text("auth_or[0].plugin", "''") + " = 'ed25519', 'ed25519', " + text("plugin", "''") + ")"
	state := fields(plugin, number("ssl_type")+" > 0", number("ssl_type")+" > 1", text("account_locked", "0")+" IN ('1', 'true')",
		changed+" = 0 OR "+days+" > 0 AND UNIX_TIMESTAMP() >= "+changed+" + 86400 * "+days,
		mariaDBAdmin, "@@global.max_password_errors < 4294967295",
		number("max_questions")+" + "+number("max_updates")+" + "+number("max_connections")+" > 0",
		text("is_role", "0")+" IN ('1', 'true')", "User = 'PUBLIC' AND Host = ''",
		"IF("+number("max_user_connections")+" = 0, @@global.max_user_connections, "+number("max_user_connections")+")",
		outline(mariaDBHash), "'"+noPassword+"'")
	return []string{
		row(rowAccount, "User", "Host", state, fields(text("access", "0"), number("max_statement_time"), text("default_role", "''"))) +
			" FROM found STRAIGHT_JOIN mysql.global_priv ON Host = place AND User = who",
		row(rowRole, "User", "Host", "CONCAT(Role, '@')", "Admin_option") + from("wanted", "roles_mapping"),
	}
}

func mysqlRows(from join) []string {
	attribute := func(key string) string { return "JSON_EXTRACT(User_attributes, '$." + key + "')" }
	const days = "COALESCE(password_lifetime, @@global.default_password_lifetime)"
	state := fields("IF("+attribute("multi_factor_authentication")+" IS NULL, plugin, 'several factors')", "ssl_type <> ''", "ssl_type NOT IN ('', 'ANY')",
		"account_locked = 'Y'", "password_expired = 'Y' OR "+days+" > 0 AND COALESCE(NOW() >= password_last_changed + INTERVAL "+days+" DAY, 0)",
		mysqlAdmin, "COALESCE("+attribute("Password_locking.failed_login_attempts")+" + 0, 0) > 0", "max_questions + max_updates + max_connections > 0",
		"0", mandatory, "IF(max_user_connections = 0, @@global.max_user_connections, max_user_connections)", outline(mysqlHash), outline(mysqlOldHash))
	return []string{
		row(rowAccount, "User", "Host", state, fields("CONCAT("+privileges(onDatabases+" "+onServer)+")", attribute("Restrictions"))) + from("wanted", "user"),
		row(rowGlobal, "User", "Host", "PRIV", "WITH_GRANT_OPTION") + from("wanted", "global_grants"),
		row(rowGlobal, "User", "Host", "'DEFAULT ROLE'", fields("DEFAULT_ROLE_USER", "DEFAULT_ROLE_HOST")) + from("wanted", "default_roles"),
		row(rowGlobal, "User", "Host", "'PROXY'", fields("Proxied_user", "Proxied_host", "With_grant")) + from("wanted", "proxies_priv"),
		row(rowRole, "TO_USER", "TO_HOST", "CONCAT("+binary("FROM_USER", "'@'", "FROM_HOST")+")", "WITH_ADMIN_OPTION") + " FROM mysql.role_edges JOIN wanted ON TO_USER = who",
	}
}
