package markers

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

const (
	// Database holds the tables.
	Database = "zero_markers"
	// Slots is the most rows that a table can have.
	Slots = 1 << 16
	// Abandoned is how long a row must be unused before a proxy takes it over.
	Abandoned = 24 * time.Hour
)

// Table returns the qualified name of the table of an account, given without its host. The name needs no quotes, and differs
// for accounts that differ only in case, also under lower_case_table_names.
func Table(account string) string {
	if len(account) <= 48 && strings.Trim(account, "abcdefghijklmnopqrstuvwxyz0123456789_") == "" {
		return Database + ".u_" + account
	}
	return fmt.Sprintf("%s.x_%.16x", Database, sha256.Sum256([]byte(account)))
}

// Create returns the statement that creates an account's table if it is missing.
func Create(account string) string {
	return "CREATE TABLE IF NOT EXISTS " + Table(account) + " (slot SMALLINT UNSIGNED NOT NULL PRIMARY KEY, owner BIGINT NOT NULL," +
		" commits BIGINT NOT NULL, bars BIGINT NOT NULL, used BIGINT NOT NULL) ENGINE = InnoDB"
}

// Statements returns all that an administrator runs on the primary, in one session, for the accounts of one name at the given
// hosts. They are safe to repeat.
func Statements(account string, hosts ...string) []string {
	return append(Grants(account, hosts...), Objects(account)...)
}

// Objects is the second part of Statements. It changes the session's current database.
func Objects(account string) []string {
	return append([]string{"CREATE DATABASE IF NOT EXISTS " + Database, use, Create(account)}, routineStatements()...)
}

// Grants is the first part of Statements. It runs without a current database, as CREATE USER does, because a replica with
// replicate_do_db may have skipped the account and would stop at its grant.
func Grants(account string, hosts ...string) []string {
	list := definerStatements()
	for _, host := range hosts {
		// Without CREATE, a server refuses a grant on a table that does not exist yet. A dump that bypasses the proxy needs
		// LOCK TABLES, which covers only the tables that the account may read.
		to := " TO " + sqlquote.Name(account) + "@" + sqlquote.Name(host)
		list = append(list, "GRANT SELECT, INSERT, UPDATE, CREATE ON "+Table(account)+to, "GRANT EXECUTE, LOCK TABLES ON "+Database+".*"+to)
	}
	return list
}

// ReaderGrant returns the grant for an account that reads the binary log, and thus has the markers' rows anyway. Such readers
// look the columns of each logged table up, and stop at one that they cannot see. The database need not exist yet.
func ReaderGrant(account, host string) string {
	return "GRANT SELECT ON " + Database + ".* TO " + sqlquote.Name(account) + "@" + sqlquote.Name(host)
}

// Drop returns the statements that drop an account's table. Its commits in doubt stay unknown.
func Drop(account string) []string { return []string{use, "DROP TABLE IF EXISTS " + Table(account)} }

// use precedes DDL, because database filters judge that by the current database.
const use = "USE " + Database
