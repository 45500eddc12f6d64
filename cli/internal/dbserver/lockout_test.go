package dbserver

import (
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestReset(t *testing.T) { resets(t, testkit.MariaDB(), "--read-only") }

func TestMySQLReset(t *testing.T) {
	testkit.NeedMySQL(t)
	resets(t, testkit.MySQL(), "--super-read-only", "--gtid-mode=ON", "--enforce-gtid-consistency")
}

func TestReleaseGivesRootItsPrivilegeBack(t *testing.T) {
	ctx, server := t.Context(), testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--read-only", "--log-bin=binlog"}})
	err := server.Exec(ctx, "SET sql_log_bin=0; CREATE ROLE zero_repair; GRANT READ_ONLY ADMIN ON *.* TO zero_repair; REVOKE READ_ONLY ADMIN ON *.* FROM root@localhost")
	if err == nil { // as an agent leaves a replica
		err = Admin{Socket: server.Socket(), User: "root"}.Release(ctx, Release{Managed: true, Detach: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	rights, err := server.Value(ctx, "SHOW GRANTS FOR root@localhost") // the first line would name a role
	if position, _ := server.Position(ctx); !strings.HasPrefix(rights, "GRANT ALL PRIVILEGES ON *.*") || position != "" {
		t.Errorf("root has %q (%v), at the position %q", rights, err, position)
	}
}

// resets gives a read-only server an administrator and zero's accounts, without a GTID.
func resets(t *testing.T, programs testkit.Programs, options ...string) {
	ctx, server := t.Context(), testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: append(options, "--log-bin=binlog")})
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root, passwords := Admin{Socket: server.Socket(), User: "root"}, Passwords{"agent", "replication", "probe"}
	before, err := root.Inspect(ctx)
	ok(err)
	s := &Server{Found: before, Process: Process{GID: -1, OptionDir: t.TempDir()}}
	ok(s.CreateAccounts(ctx, root, passwords))
	for _, statement := range []string{ // as a dump that ends after the table of accounts
		"CREATE USER dba@localhost", "GRANT SELECT ON mysql.db TO dba@localhost",
		"DELETE FROM " + before.pick("mysql.global_priv", "mysql.user") + " WHERE User = 'dba' OR User LIKE 'zero%'", "FLUSH PRIVILEGES",
	} {
		ok(root.Exec(ctx, mysql.Unlogged(before.Flavor(), statement)))
	}
	dba := Admin{Socket: server.Socket(), User: "dba", Password: "it's; \\\n\"ü"}
	if out, err := dba.LockedOut(ctx); !out || err != nil {
		t.Fatalf("locked out: %v (%v)", out, err)
	}
	admins := []Admin{dba}
	if os.Geteuid() == 0 {
		admins = append(admins, root)
	}
	for _, admin := range admins {
		ok(s.WriteReset(admin))
		server.Kill()
		ok(server.Start(ctx, "--init-file="+s.ResetScript()))
		ok(s.RemoveReset())
		ok(s.RestoreAccounts(ctx, admin, passwords))
		ok(Admin{Socket: server.Socket(), User: AgentUser, Password: passwords.Agent}.Exec(ctx))
		now, err := admin.Inspect(ctx)
		ok(err)
		if now.Executed != before.Executed || !now.On("read_only") {
			t.Errorf("%s: the GTIDs went from %q to %q, and read_only is %s", admin.User, before.Executed, now.Executed, now.Variables["read_only"])
		}
		if admin.Password == "" {
			plugin, err := server.Value(ctx, "SELECT plugin FROM mysql.user WHERE User = 'root' AND Host = 'localhost'")
			if err != nil || plugin != now.pick("unix_socket", "auth_socket") {
				t.Errorf("root logs in with %q (%v)", plugin, err)
			}
		}
	}
	if left, err := os.ReadDir(s.Process.OptionDir); len(left) > 0 || err != nil {
		t.Errorf("left behind: %v (%v)", left, err)
	}
}
