package core

import "strings"

// ChecksDatabase holds the procedure with which proxies ask whether a session has a temporary table.
const ChecksDatabase = "zero_checks"

// onChecks names ChecksDatabase in a GRANT. The underscore stays unescaped, because with partial_revokes MySQL would take
// the backslash literally.
const onChecks = " ON " + ChecksDatabase + ".* TO "

// tablesProcedure uses that a server refuses to leave binlog_format=ROW while the session has a temporary table. The second
// value of the SET is invalid, so the format never changes. The table "control" proves that this server does refuse.
const tablesProcedure = `BEGIN
  DECLARE refusals INT DEFAULT 0;
  DECLARE proven BOOL DEFAULT FALSE;
  DECLARE CONTINUE HANDLER FOR 1559, 3745 SET refusals = refusals + 1;
  DECLARE CONTINUE HANDLER FOR 1231 BEGIN END;
  PREPARE zero_check FROM 'SET SESSION binlog_format = STATEMENT, SESSION binlog_format = -1';
  EXECUTE zero_check;
  IF refusals = 0 THEN
    CREATE TEMPORARY TABLE zero_checks.control (n INT) ENGINE = MEMORY;
    EXECUTE zero_check;
    DROP TEMPORARY TABLE zero_checks.control;
    SET proven = refusals = 1;
  END IF;
  DEALLOCATE PREPARE zero_check;
  IF proven THEN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the session has no temporary table';
  END IF;
END`

// GrantChecks returns the statement that lets an account call the procedure. It names the database, because a grant on the
// procedure would stop a replica that lacks it.
func GrantChecks(account string) string { return "GRANT EXECUTE" + onChecks + account }

// ChecksSQL returns the statements that prepare ChecksDatabase, and the one that then creates its procedure. That one has a
// single line, with semicolons inside. The procedure runs as the agent, whose account may set binlog_format.
func ChecksSQL(p InitParams) (prepare []string, create string) {
	definer := Account(p.AgentUser, p.AgentHosts[0])
	prepare = []string{
		"CREATE DATABASE IF NOT EXISTS " + ChecksDatabase,
		"GRANT CREATE TEMPORARY TABLES, EXECUTE" + onChecks + definer,
	}
	// IF NOT EXISTS, because DROP PROCEDURE would also revoke the grants that a DBA has given on it.
	return prepare, "CREATE DEFINER=" + definer + " PROCEDURE IF NOT EXISTS " + ChecksDatabase + ".temporary_tables() SQL SECURITY DEFINER " +
		strings.Join(strings.Fields(tablesProcedure), " ")
}

// ScriptStatements splits a script of InitSQL, in which each statement has a line of its own.
func ScriptStatements(script string) (list []string) {
	delimiter := ";"
	for line := range strings.SplitSeq(script, "\n") {
		if next, ok := strings.CutPrefix(line, "DELIMITER "); ok {
			delimiter = next
		} else if line != "" && !strings.HasPrefix(line, "--") {
			list = append(list, strings.TrimSuffix(line, delimiter))
		}
	}
	return list
}
