package mariadb

import (
	"database/sql"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestLockPluginGoesOnceItsReplacementWorks begins with a server as an earlier release has left it.
func TestLockPluginGoesOnceItsReplacementWorks(t *testing.T) {
	t.Parallel()
	ctx, root := t.Context(), testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--log-bin=binlog", "--read-only"}})
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	script, err := InitSQL(core.InitParams{AgentUser: "zero_agent", AgentPassword: "p", ReplicationUser: "zero_repl", ReplicationPassword: "p", ProbeUser: core.ProbeUser, ProbePassword: "p"})
	ok(err)
	ok(root.Exec(ctx, script))
	ok(root.Exec(ctx, "SET sql_log_bin=0; CREATE USER blog IDENTIFIED BY 'p'; DELETE FROM mysql.tables_priv WHERE Db = 'performance_schema'; "+
		"DELETE FROM mysql.columns_priv; FLUSH PRIVILEGES"))
	reads := func(user, query string) bool {
		db, err := sql.Open("mysql", user+":p@tcp("+root.Addr()+")/")
		ok(err)
		defer db.Close()
		_, err = db.ExecContext(ctx, query)
		return err == nil
	}
	retires := func(want bool) {
		t.Helper()
		shared, err := core.New(core.Config{Address: root.Addr(), Socket: root.Socket(), User: "zero_agent", Password: func() (string, error) { return "p", nil }},
			core.Dialects{core.MariaDB: Dialect{}})
		ok(err)
		defer shared.Close()
		s := New(shared)
		if due, err := s.LockPluginDue(ctx); due != want || err != nil {
			t.Fatalf("due: %v, %v", due, err)
		}
		if want {
			ok(s.RetireLockPlugin(ctx, core.DBA{User: "root", Password: func() (string, error) { return "", nil }}))
		}
	}
	const plugin, names = "SELECT TABLE_NAME FROM information_schema.METADATA_LOCK_INFO", "SELECT OBJECT_NAME FROM performance_schema.metadata_locks"
	retires(true) // the grants
	retires(false)
	if !reads(core.ProbeUser, plugin) {
		t.Error("the plugin is gone, although performance_schema is off")
	}

	var options []string
	for _, setting := range LockSettings {
		options = append(options, "--"+setting.Name+"="+setting.Value)
	}
	root.Kill()
	ok(root.Start(ctx, options...))
	retires(true)
	ok(root.Exec(ctx, script)) // which must not bring it back
	retires(false)
	if reads("blog", plugin) || reads("blog", names) || reads(core.ProbeUser, names) {
		t.Error("another account reads the names of locks")
	}
	if !reads(core.ProbeUser, "SELECT PROCESSLIST_ID FROM performance_schema.threads JOIN performance_schema.metadata_locks ON OWNER_THREAD_ID = THREAD_ID") {
		t.Error("proxies cannot see who holds a lock")
	}
	if position, err := root.Position(ctx); position != "" || err != nil {
		t.Errorf("the position is %q, %v", position, err)
	}
}
