package markers

import "github.com/zerokeeper/zero/transport/accounts"

// definer is a locked account. It lets a routine see the tables, triggers, views and routines that its caller cannot.
const definer = Database + "@localhost"

// seesAll is a function that returns 1 if the definer has its privileges. Unlike a search of the catalog, it is cheap enough for
// every test login.
const seesAll = Database + ".sees_all()"

// definerStatements create the definer. Nobody needs its password, but a server's policy may refuse an empty one.
//
// MySQL gets no CREATE USER for an existing account. Version 8.0.33 would log the password in place of its hash, which a replica
// may refuse with error 1827.
func definerStatements() []string {
	const existsOnMySQL = "EXISTS (SELECT 1 FROM mysql.user WHERE User = '" + Database + "' AND Host = 'localhost') /*M! AND FALSE */"
	return []string{
		"SET @zero_definer = IF(" + existsOnMySQL + ", 'DO 0'," +
			" 'CREATE USER IF NOT EXISTS " + definer + " IDENTIFIED BY ''" + accounts.NewPassword() + "'' ACCOUNT LOCK')",
		"PREPARE zero_definer FROM @zero_definer",
		"EXECUTE zero_definer",
		"DEALLOCATE PREPARE zero_definer",
		"GRANT SELECT, SHOW VIEW, TRIGGER ON *.* TO " + definer,
		"GRANT EXECUTE ON " + Database + ".* TO " + definer,
	}
}

func routineStatements() []string {
	return []string{
		"CREATE DEFINER = " + definer + " FUNCTION IF NOT EXISTS " + seesAll + " RETURNS INT READS SQL DATA SQL SECURITY DEFINER" +
			" RETURN (SELECT COUNT(*) = 3 FROM information_schema.USER_PRIVILEGES" +
			" WHERE REPLACE(GRANTEE, '''', '') = '" + definer + "' AND PRIVILEGE_TYPE IN ('SELECT', 'SHOW VIEW', 'TRIGGER'))",
		CreateLasting,
	}
}
