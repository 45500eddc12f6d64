package mysql

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/database/mariadb"
	"github.com/zerokeeper/zero/agent/internal/database/mysql8"
	"github.com/zerokeeper/zero/transport/accounts"
)

// InitSQL returns the SQL that an administrator runs on each server, with the server's settings as comments. The SQL
// can be rerun, also to change a password. It writes no binary log, so it is safe on a replica. Passwords appear only
// as hashes. MySQL's script also installs the missing plugins, and needs one session for all of its statements.
func InitSQL(p InitParams) (string, error) { return render(p, mariadb.InitSQL, mysql8.InitSQL) }

// InitStatements returns the statements of InitSQL for a driver, which must run all of them in one session.
func InitStatements(p InitParams) ([]string, error) {
	script, err := InitSQL(p)
	return core.ScriptStatements(script), err
}

// What InitParams.Strict adds to a server.
const (
	CloneUser      = core.CloneUser      // the account of clones, on MySQL
	ChecksDatabase = core.ChecksDatabase // has no table, and a procedure that proxies call in their clients' sessions
)

// GrantChecks returns the statement that lets an account, spelled as in SQL, call the procedure of ChecksDatabase. It may
// be replicated to a server that lacks the database.
func GrantChecks(account string) string { return core.GrantChecks(account) }

// Settings returns the lines for a server's configuration file, and ignores p's accounts. A primary or replica may be
// restarted with these settings at any time, even before its agent runs.
func Settings(p InitParams) (string, error) { return render(p, mariadb.Settings, mysql8.Settings) }

func render(p InitParams, forMariaDB, forMySQL func(InitParams) (string, error)) (string, error) {
	switch p.Flavor {
	case "", MariaDB:
		return forMariaDB(p)
	case MySQL:
		return forMySQL(p)
	}
	return "", fmt.Errorf("flavor %q: want %s or %s", core.Clip(string(p.Flavor)), MariaDB, MySQL)
}

// Unlogged returns one line of SQL with which an administrator runs statement on one server, read-only or not. The statement
// stays out of the binary log, where it would be an errant transaction on a replica.
func Unlogged(f Flavor, statement string) string {
	if f == MySQL {
		return mysql8.Unlogged(statement)
	}
	return strings.ReplaceAll(accounts.TakeRepairRole, "\n", " ") + "; SET STATEMENT sql_log_bin=0 FOR " + statement
}
