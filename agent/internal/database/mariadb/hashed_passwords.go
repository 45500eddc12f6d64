package mariadb

import "github.com/zerokeeper/zero/transport/accounts"

// takingHash returns a compound statement that runs statement, which gives one of zero's accounts the hash of a password.
//
// With a password plugin, strict_password_validation refuses every hash: with error 1290, which ALTER USER turns into 1396.
// The passwords themselves would appear in printed scripts and the general log, a plugin would refuse the derived ones, and a
// rotation knows only the hash of the password that it keeps. The variable has no session value. So the server turns it off for a
// second try, and on again also after an error, without needing its client for that. The plugins still check every password that
// is sent in clear meanwhile.
//
// The statement must stay out of the binary log, or the variable would be off during the wait for a replica.
func takingHash(statement string) string {
	const off, on = "SET GLOBAL strict_password_validation=0;", "SET GLOBAL strict_password_validation=1;"
	again := "BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN " + on + " RESIGNAL; END; " + off + " " + statement + "; " + on + " END;"
	return "BEGIN NOT ATOMIC DECLARE EXIT HANDLER FOR 1290, 1396 IF @@global.strict_password_validation THEN " + again + " ELSE RESIGNAL; END IF; " +
		statement + "; END"
}

// accountScript encloses lines of SQL that stay on one server, and may come from hashLines.
func accountScript(lines string) string {
	return "SET SESSION sql_log_bin=0;\n" +
		"-- On a replica, an administrator needs this role to write.\n" + accounts.TakeRepairRole + ";\n" +
		"SET @zero_mode=@@sql_mode, SESSION sql_mode='NO_AUTO_CREATE_USER';\n" +
		"-- If a password plugin refuses a hash, this lifts strict_password_validation for that one statement.\n" +
		"PREPARE zero_account FROM '" + takingHash("EXECUTE IMMEDIATE @zero_sql") + "';\n" +
		lines +
		"DEALLOCATE PREPARE zero_account;\n" +
		"SET SESSION sql_mode=@zero_mode;\n" +
		"SET SESSION sql_log_bin=1;\n"
}

// hashLines is takingHash within accountScript. The statement has no double quote and no backslash.
func hashLines(statement string) string {
	return `SET @zero_sql="` + statement + "\";\nEXECUTE zero_account;\n"
}
