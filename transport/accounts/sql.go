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
func Query(mariaDB bool) string { return listing(mariaDB, "TRUE", "TRUE") }

// listing selects the users for which named holds, the anonymous accounts and all their roles. Unless allowed holds, it selects nothing.
func listing(mariaDB bool, named, allowed string) string {
	names := "SELECT User FROM mysql.user WHERE (" + named + " OR User = '' OR " + mandatory + ") AND " + allowed +
		" UNION SELECT FROM_USER FROM mysql.role_edges JOIN wanted ON TO_USER = who"
	flavor, parts, newer := "mysql", mysqlRows(), ""
	if mariaDB {
		names = "SELECT User FROM mysql.global_priv WHERE (" + named + " OR User IN ('', 'PUBLIC')) AND " + allowed +
			" UNION SELECT Role FROM mysql.roles_mapping JOIN wanted ON User = who"
		flavor, parts, newer = "mariadb", mariaDBRows(), ", Delete_history_priv /*M!110301 , Show_create_routine_priv */"
	}
	grants := func(table, object, value string) string {
		// An anonymous row of mysql.db needs no account. zero's own grants give no right to a site's data.
		return row(rowGrant, "User", "Host", "CONCAT_WS('.', '"+table+"', HEX(Db)"+object+")", value) + " FROM mysql." + table +
			" JOIN (SELECT who FROM wanted UNION SELECT '' FROM wanted) named ON User = who WHERE Db NOT IN ('zero_checks', 'zero_markers')"
	}
	parts = append(parts,
		grants("db", "", "CONCAT("+privileges(onDatabases)+newer+")"),
		grants("tables_priv", ", HEX(Table_name)", "Table_priv"),
		grants("columns_priv", ", HEX(Table_name), HEX(Column_name)", "Column_priv"),
		grants("procs_priv", ", HEX(Routine_name), HEX(Routine_type)", "Proc_priv"),
		row(rowServer, "''", callerHost, "'"+flavor+"'", "CONCAT(@@global.skip_name_resolve + 0, @@global.require_secure_transport + 0)")+" FROM DUAL WHERE "+allowed)
	return "WITH RECURSIVE wanted (who) AS (" + names + ") " + strings.Join(parts, " UNION ALL ")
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

func mariaDBRows() []string {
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
			" FROM mysql.global_priv JOIN wanted ON User = who",
		row(rowRole, "User", "Host", "CONCAT(Role, '@')", "Admin_option") + " FROM mysql.roles_mapping JOIN wanted ON User = who",
	}
}

func mysqlRows() []string {
	attribute := func(key string) string { return "JSON_EXTRACT(User_attributes, '$." + key + "')" }
	const days = "COALESCE(password_lifetime, @@global.default_password_lifetime)"
	state := fields("IF("+attribute("multi_factor_authentication")+" IS NULL, plugin, 'several factors')", "ssl_type <> ''", "ssl_type NOT IN ('', 'ANY')",
		"account_locked = 'Y'", "password_expired = 'Y' OR "+days+" > 0 AND COALESCE(NOW() >= password_last_changed + INTERVAL "+days+" DAY, 0)",
		mysqlAdmin, "COALESCE("+attribute("Password_locking.failed_login_attempts")+" + 0, 0) > 0", "max_questions + max_updates + max_connections > 0",
		"0", mandatory, "IF(max_user_connections = 0, @@global.max_user_connections, max_user_connections)", outline(mysqlHash), outline(mysqlOldHash))
	from := func(table string) string { return " FROM mysql." + table + " JOIN wanted ON User = who" }
	return []string{
		row(rowAccount, "User", "Host", state, fields("CONCAT("+privileges(onDatabases+" "+onServer)+")", attribute("Restrictions"))) + from("user"),
		row(rowGlobal, "User", "Host", "PRIV", "WITH_GRANT_OPTION") + from("global_grants"),
		row(rowGlobal, "User", "Host", "'DEFAULT ROLE'", fields("DEFAULT_ROLE_USER", "DEFAULT_ROLE_HOST")) + from("default_roles"),
		row(rowGlobal, "User", "Host", "'PROXY'", fields("Proxied_user", "Proxied_host", "With_grant")) + from("proxies_priv"),
		row(rowRole, "TO_USER", "TO_HOST", "CONCAT("+binary("FROM_USER", "'@'", "FROM_HOST")+")", "WITH_ADMIN_OPTION") + " FROM mysql.role_edges JOIN wanted ON TO_USER = who",
	}
}
