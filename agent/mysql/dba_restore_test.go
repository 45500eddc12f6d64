package mysql_test

import (
	"bytes"
	"database/sql"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestRestoreAccounts(t *testing.T) {
	restoresAccounts(t, testkit.MariaDB(), mysql.MariaDB, "mariadb", "mariadb-dump")
}

func TestMySQLRestoreAccounts(t *testing.T) {
	testkit.NeedMySQL(t)
	restoresAccounts(t, testkit.MySQL(), mysql.MySQL, testkit.MySQLProgram("mysql"), testkit.MySQLProgram("mysqldump"), "--set-gtid-purged=OFF")
}

// restoresAccounts loads a dump without zero's accounts, one in which they have other passwords, and one of a single grant table.
func restoresAccounts(t *testing.T, programs testkit.Programs, flavor mysql.Flavor, client string, dumper ...string) {
	ctx, server := t.Context(), testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: []string{"--log-bin=binlog"}})
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(input []byte, command ...string) []byte {
		t.Helper()
		cmd := exec.CommandContext(ctx, command[0], append([]string{"--no-defaults", "--user=root", "--socket=" + server.Socket()}, command[1:]...)...)
		var said strings.Builder
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &said
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v: %s after %q", command[0], err, &said, out[max(0, len(out)-500):])
		}
		return out
	}
	install := func(password string) {
		script, err := mysql.InitSQL(mysql.InitParams{
			Flavor: flavor, AgentUser: "agent", AgentPassword: password, ReplicationUser: "repl", ReplicationPassword: "r", ProbeUser: "probe", ProbePassword: "p", Strict: true,
		})
		ok(err)
		run([]byte(script), client)
	}
	dumper = append(dumper, "mysql")
	ok(server.Exec(ctx, "SET GLOBAL read_only = 0", "CREATE USER imported@localhost IDENTIFIED BY 'old'", "CREATE USER app@localhost IDENTIFIED BY 'old'"))
	plain := run(nil, dumper...)
	partial := run(nil, append(dumper, map[mysql.Flavor]string{mysql.MariaDB: "global_priv", mysql.MySQL: "user"}[flavor])...)
	install("another")
	otherFleet := run(nil, dumper...)
	install("secret")
	defaultRole := map[mysql.Flavor]string{mysql.MariaDB: "SET DEFAULT ROLE writer FOR app@localhost", mysql.MySQL: "SET DEFAULT ROLE writer TO app@localhost"}
	ok(server.Exec(ctx, "DROP USER imported@localhost", "ALTER USER app@localhost IDENTIFIED BY 'secret' WITH MAX_USER_CONNECTIONS 9",
		"CREATE USER dba@localhost IDENTIFIED BY 'secret'", "GRANT ALL ON *.* TO dba@localhost WITH GRANT OPTION",
		"CREATE DATABASE shop", "CREATE TABLE shop.t (id INT PRIMARY KEY)", "CREATE TABLE shop.gone (id INT PRIMARY KEY)",
		"CREATE ROLE reader, writer", "GRANT SELECT (id) ON shop.t TO reader", "GRANT reader TO writer", "GRANT writer TO app@localhost", defaultRole[flavor],
		"CREATE USER `o'dd``ü`@`10.%` ACCOUNT LOCK", "GRANT SELECT ON `my\\_db`.* TO `o'dd``ü`@`10.%`",
		"CREATE USER stale", "GRANT SELECT ON shop.gone TO stale", "DROP TABLE shop.gone"))

	secret := func() (string, error) { return "secret", nil }
	db, err := mysql.New(mysql.Config{
		Address: server.Addr(), Socket: server.Socket(), User: "agent", Password: secret, ReplicationUser: "repl", ReplicationPassword: secret, StrictAccounts: true,
	})
	ok(err)
	defer db.Close()
	replaced := func(want bool) {
		t.Helper()
		if got, err := mysql.AccountsOf(db).Replaced(ctx); got != want || err != nil {
			t.Fatalf("replaced: %v (%v), want %v", got, err, want)
		}
	}
	as := func(login, statement string) {
		t.Helper()
		session, err := sql.Open("mysql", login+"@unix("+server.Socket()+")/")
		ok(err)
		defer session.Close()
		_, err = session.ExecContext(ctx, statement)
		ok(err)
	}
	stored := func() string {
		queries := "FLUSH LOCAL PRIVILEGES; SELECT LOWER(name) FROM mysql.plugin ORDER BY 1; SELECT DEFINER FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'zero_checks';"
		for account := range strings.FieldsSeq("agent@localhost repl probe zero_verify app@localhost `o'dd``ü`@`10.%`") {
			queries += fmt.Sprintf("SHOW CREATE USER %s; SHOW GRANTS FOR %[1]s;", account)
		}
		out := run([]byte(queries), client, "--default-character-set=utf8mb4")
		return strings.Join(slices.Sorted(strings.Lines(string(out))), "")
	}
	want := stored()
	replaced(false)
	for _, dump := range [][]byte{plain, otherFleet, partial} {
		run(dump, client, "mysql")
		replaced(true)
		_, err = mysql.DBA{User: "dba", Password: secret}.Apply(ctx, db, dbaPermit{}, api.AccountRequest{Action: api.AccountRestore, User: "probe"})
		ok(err)
		replaced(false)
		if got := stored(); got != want {
			t.Fatalf("restored:\n%s\nbefore the dump:\n%s", got, want)
		}
		as("app:secret", "SELECT id FROM shop.t")
		as("imported:old", "DO 1")
	}

	// A second way to log in is no sign of a dump.
	second := map[mysql.Flavor]string{
		mysql.MariaDB: "VIA mysql_native_password USING PASSWORD('secret') OR mysql_native_password USING PASSWORD('next')", mysql.MySQL: "BY 'next' RETAIN CURRENT PASSWORD",
	}
	ok(server.Exec(ctx, "ALTER USER agent@localhost IDENTIFIED "+second[flavor]))
	replaced(false)
}
