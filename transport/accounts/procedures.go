package accounts

import (
	"fmt"
	"strings"
)

// The procedures through which proxies read the grant tables. A server keeps an existing one, so a changed answer needs a new name.
const (
	listProcedure   = "zero_checks.zero_login_accounts"
	nativeProcedure = "zero_checks.zero_login_native"
	sha2Procedure   = "zero_checks.zero_login_sha2"
	// These replace the last two in a group with a CheckKey.
	keyedNative = "zero_checks.zero_keyed_native"
	keyedSHA2   = "zero_checks.zero_keyed_sha2"
)

// The first body of listProcedure gives the same answer, but reads every account and grant several times for it. It has no comment.
const (
	// Current is a condition on information_schema.ROUTINES. It holds for the procedures that need no new body.
	Current = "ROUTINE_NAME LIKE 'zero_login_%' AND (ROUTINE_NAME <> 'zero_login_accounts' OR ROUTINE_COMMENT <> '')"
	// DropOutdated precedes Procedures on a server on which Current does not hold for all of them.
	DropOutdated = "DROP PROCEDURE IF EXISTS " + listProcedure
)

// CallList lists the accounts that concern one user name, for Parse.
func CallList(user string) string { return fmt.Sprintf("CALL %s(X'%x')", listProcedure, user) }

// CallNative has a row if response answers the challenge of mysql_native_password for the account. Its one column is
// the mask that the client has laid over the SHA-1 of the password. An administrator's mask is empty.
func CallNative(a *Account, challenge, response []byte) string {
	return fmt.Sprintf("CALL %s(X'%x', X'%x', X'%x', X'%x')", nativeProcedure, a.User, a.Host, challenge, response)
}

// CallSHA2 has a row of one column if digest is the SHA-256 of challenge and one of the account's hashes. The hash itself
// thus reaches no query log.
func CallSHA2(a *Account, challenge, digest []byte) string {
	return fmt.Sprintf("CALL %s(X'%x', X'%x', X'%x', X'%x')", sha2Procedure, a.User, a.Host, challenge, digest)
}

// Procedures returns the statements that create the missing procedures. Each has one line, and no semicolon. definer is a
// quoted account that reads the grant tables. The procedures answer only the user probe, because applications too have
// EXECUTE on their database.
func Procedures(mariaDB bool, definer, probe string) []string {
	return CheckKey("").procedures(mariaDB, definer, probe)
}

// Upkeep returns the statements that give a server the procedures for the key, or for no key, and remove the others. present has
// the comment of each procedure in zero_checks, by name.
func (k CheckKey) Upkeep(mariaDB bool, definer, probe string, present map[string]string) (statements []string) {
	has := func(name string) (comment string, exists bool) {
		comment, exists = present[strings.TrimPrefix(name, "zero_checks.")]
		return comment, exists
	}
	wanted, others := []string{nativeProcedure, sha2Procedure, listProcedure}, []string{keyedNative, keyedSHA2}
	if k != "" {
		wanted, others = []string{keyedNative, keyedSHA2, listProcedure}, wanted[:2]
	}
	for i, create := range k.procedures(mariaDB, definer, probe) {
		comment, exists := has(wanted[i])
		outdated := exists && (wanted[i] == listProcedure && comment == "" || wanted[i] != listProcedure && comment != k.ID())
		if outdated {
			statements = append(statements, "DROP PROCEDURE IF EXISTS "+wanted[i])
		}
		if outdated || !exists {
			statements = append(statements, create)
		}
	}
	for _, name := range others {
		if _, exists := has(name); exists {
			statements = append(statements, "DROP PROCEDURE IF EXISTS "+name)
		}
	}
	return statements
}

func (k CheckKey) procedures(mariaDB bool, definer, probe string) []string {
	table, admin, hashes := "mysql.user", mysqlAdmin, []string{mysqlHash, mysqlOldHash}
	if mariaDB {
		table, admin, hashes = "mysql.global_priv", mariaDBAdmin, []string{mariaDBHash, mariaDBOtherHash(0), mariaDBOtherHash(1)}
	}
	// A client of an anonymous account chooses the name in USER().
	allowed := fmt.Sprintf("%s = CONCAT(X'%x', '@', %s) AND NOT EXISTS (SELECT 1 FROM %s WHERE User = '' AND Host = CONVERT(%s USING ascii))",
		binary("USER()"), probe, binary(callerHost), table, callerHost)
	var stored, unmasked []string
	for _, hash := range hashes {
		stored = append(stored, fmt.Sprintf("SELECT %s AS kept, %s AS mighty FROM %s WHERE User = of_user AND Host = of_host"+
			" AND LEFT(User, %d) <> '%s' AND Host NOT IN ('%s') AND %s", binary(hash), admin, table, len(ownPrefix), ownPrefix, strings.Join(localHosts, "', '"), allowed))
	}
	from := " FROM (" + strings.Join(stored, " UNION ALL ") + ") hashes WHERE "
	const mask = "SHA1(CONCAT(challenge, UNHEX(SUBSTRING(kept, 2))))"
	for at := 1; at < 40; at += 10 { // MariaDB has XOR only for numbers
		part := func(hex string) string {
			return fmt.Sprintf("CAST(CONV(SUBSTRING(%s, %d, 10), 16, 10) AS UNSIGNED)", hex, at)
		}
		unmasked = append(unmasked, "LPAD(HEX("+part(mask)+" ^ "+part("HEX(response)")+"), 10, '0')")
	}
	create := func(name, parameters, body string) string {
		return "CREATE DEFINER=" + definer + " PROCEDURE IF NOT EXISTS " + name + "(of_user VARBINARY(512)" + parameters + ") READS SQL DATA SQL SECURITY DEFINER " + body
	}
	native, sha2, comment := nativeProcedure, sha2Procedure, ""
	proof := ", of_host VARBINARY(1024), challenge VARBINARY(32), response VARBINARY(32)"
	if k != "" {
		native, sha2, comment = keyedNative, keyedSHA2, "COMMENT '"+k.ID()+"' "
		proof, from = proof+", proof VARBINARY(32)", from+k.condition()+" AND "
	}
	return []string{
		create(native, proof, comment+"SELECT IF(mighty, '', UNHEX("+mask+"))"+from+
			"LENGTH(kept) = 41 AND UNHEX(SHA1(UNHEX(CONCAT("+strings.Join(unmasked, ", ")+")))) = UNHEX(SUBSTRING(kept, 2))"),
		create(sha2, proof, comment+"SELECT ''"+from+"LEFT(kept, 3) = '$A$' AND UNHEX(SHA2(CONCAT(challenge, kept), 256)) = response"),
		create(listProcedure, "", "COMMENT 'by index' "+listingOf(mariaDB, "of_user", allowed)), // last, so that its answer shows that all exist
	}
}
