package dbserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/durable"
)

// LockedOut reports whether the server lacks the account or its password. Any other failure of the login is an error.
func (a Admin) LockedOut(ctx context.Context) (bool, error) {
	err := a.Exec(ctx)
	if mysql.RefusalOf(err) == mysql.RefusedPassword {
		return true, nil
	}
	return false, err
}

// orphans lists zero's accounts of which a partly loaded dump has left only grants. CREATE USER IF NOT EXISTS takes those for the account.
const orphans = `SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) AS account FROM (SELECT User, Host FROM mysql.db UNION SELECT User, Host FROM mysql.tables_priv
UNION SELECT User, Host FROM mysql.columns_priv UNION SELECT User, Host FROM mysql.procs_priv) granted
WHERE LEFT(User, 5) = 'zero_' AND (User, Host) NOT IN (SELECT User, Host FROM mysql.user)`

// RestoreAccounts is CreateAccounts for a server whose grant tables were replaced.
func (s *Server) RestoreAccounts(ctx context.Context, a Admin, passwords Passwords) error {
	found, err := a.query(ctx, orphans)
	if err != nil {
		return err
	}
	unlogged := func(statement string) string { return mysql.Unlogged(s.Found.Flavor(), statement) }
	var prepare []string
	for _, orphan := range found[0] {
		prepare = append(prepare, unlogged("DROP USER IF EXISTS "+orphan["account"]))
	}
	// The agent comes in last. An earlier session would lack privileges, and turn super_read_only on under the script.
	const agent = AgentUser + "@localhost"
	prepare = append(prepare, unlogged("CREATE USER IF NOT EXISTS "+agent+" IDENTIFIED BY '"+accounts.NewPassword()+"'"), unlogged("ALTER USER "+agent+" ACCOUNT LOCK"))
	if err := a.Exec(ctx, prepare...); err != nil {
		return err
	}
	return errors.Join(s.CreateAccounts(ctx, a, passwords), a.Exec(context.WithoutCancel(ctx), unlogged("ALTER USER "+agent+" ACCOUNT UNLOCK")))
}

// ResetFile is the option file of WriteReset. It sorts after the site's files, so it replaces their init_file.
func (s *Server) ResetFile() string { return s.file("zz-zero-reset.cnf") }

// ResetScript is the init_file of WriteReset.
func (s *Server) ResetScript() string { return s.file("zero-reset.sql") }

// WriteReset makes the server create the administrator's account at its next start, outside the binary log. That needs no login,
// and unlike skip_grant_tables it admits nobody else. Without a password, the account admits the system's root over the socket.
func (s *Server) WriteReset(a Admin) error {
	if err := durable.Write(s.ResetScript(), []byte(s.resetSQL(a)), 0o640); err != nil {
		return err
	}
	if err := os.Chown(s.ResetScript(), -1, s.Process.GID); err != nil {
		return err
	}
	return durable.Write(s.ResetFile(), []byte("# zero removes this file after the server's next start.\n[mysqld]\ninit_file = "+s.ResetScript()+"\n"), 0o644)
}

// RemoveReset undoes WriteReset. The option goes first, because a server does not start without its init_file.
func (s *Server) RemoveReset() error {
	if err := errors.Join(os.RemoveAll(s.ResetFile()), durable.SyncDir(s.Process.OptionDir)); err != nil {
		return err
	}
	return os.RemoveAll(s.ResetScript())
}

func (s *Server) resetSQL(a Admin) string {
	quote := func(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
	// The reader of an init_file has its own rules for quotes and line ends.
	text := func(text string) string { return fmt.Sprintf("_utf8mb4 0x%x", text) }
	lines := []string{"SET NAMES utf8mb4", "SET SESSION sql_log_bin = 0, SESSION sql_mode = 'NO_BACKSLASH_ESCAPES'"}
	evaluate := func(expression string) {
		lines = append(lines, "SET @zero_sql = "+expression, "PREPARE zero_sql FROM @zero_sql", "EXECUTE zero_sql")
	}
	account, identified := quote(a.User)+"@'localhost'", s.Found.pick(" IDENTIFIED", " IDENTIFIED WITH caching_sha2_password")+" BY "+quote(a.Password)
	if a.Password == "" {
		identified = s.Found.pick(" IDENTIFIED VIA unix_socket", " IDENTIFIED WITH auth_socket AS 'root'")
	}
	if a.Password == "" && s.Found.Flavor() == mysql.MySQL {
		evaluate(`IF(EXISTS(SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'auth_socket'), 'DO 0', 'INSTALL PLUGIN auth_socket SONAME ''auth_socket.so''')`)
	}
	evaluate("IF(EXISTS(SELECT 1 FROM mysql.user WHERE User = " + text(a.User) + " AND Host = 'localhost'), 'DO 0', " + text("DROP USER IF EXISTS "+account) + ")") // see orphans
	for _, statement := range []string{
		"CREATE USER IF NOT EXISTS " + account + identified,
		"ALTER USER " + account + identified + " REQUIRE NONE PASSWORD EXPIRE NEVER ACCOUNT UNLOCK",
		"GRANT ALL ON *.* TO " + account + " WITH GRANT OPTION",
	} {
		evaluate(text(statement))
	}
	return strings.Join(lines, ";\n") + ";\n"
}
