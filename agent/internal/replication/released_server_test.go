package replication

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// TestSettingsRelease (R37): each way to get an OK without a replica is reported, also if it is undone before the next look.
func TestSettingsRelease(t *testing.T) { settingsRelease(t, mysql.MariaDB, testkit.ServerConfig{}) }

func TestMySQLSettingsRelease(t *testing.T) {
	testkit.NeedMySQL(t)
	settingsRelease(t, mysql.MySQL, testkit.ServerConfig{Programs: testkit.MySQL()})
}

func settingsRelease(t *testing.T, flavor mysql.Flavor, cfg testkit.ServerConfig) {
	simnet.RealTime(t, "a database server")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg.Name, cfg.ID, cfg.Settings = "db", 1, func(id uint32, host string, port uint16) (string, error) {
		return mysql.Settings(mysql.InitParams{Flavor: flavor, SemiSync: true, ServerID: id, LogBin: "binlog", ReportHost: host, ReportPort: port})
	}
	server, ctx := testkit.StartServer(t, cfg), t.Context()
	accounts, err := mysql.InitSQL(mysql.InitParams{
		Flavor: flavor, AgentUser: "agent", AgentHosts: []string{"localhost"}, AgentPassword: "secret", ReplicationUser: "repl", ReplicationPassword: "secret",
	})
	must(err)
	secret := func() (string, error) { return "secret", nil }
	db, err := mysql.New(mysql.Config{
		Address: server.Addr(), Socket: server.Socket(), User: "agent", Password: secret, ReplicationUser: "repl", ReplicationPassword: secret, SemiSync: true,
	})
	must(err)
	t.Cleanup(func() { must(db.Close()) })
	const set, write = "SET GLOBAL rpl_semi_sync_master_", "INSERT INTO shop.t VALUES ()"
	const off, on = set + "enabled=0", set + "enabled=1"
	alone := set + server.Pick("wait_no_slave", "wait_no_replica")
	must(server.Exec(ctx, accounts))
	must(server.Exec(ctx, server.SQL(off), "SET GLOBAL read_only=0", "CREATE DATABASE shop", "CREATE TABLE shop.t (id SERIAL)"))

	for _, test := range []struct {
		waiting  bool // a commit waits before the statements
		sql      string
		stillOff bool
	}{
		{waiting: true, sql: off, stillOff: true},
		{waiting: true, sql: off + ";" + on},
		{sql: off + ";" + write + ";" + on},
		{waiting: true, sql: off + ";" + write + ";" + on + "; FLUSH LOCAL STATUS"},
		{sql: set + "timeout=1;" + write, stillOff: true},
		{sql: alone + "=0;" + write + ";" + alone + "=1"},
	} {
		must(server.Exec(ctx, server.SQL(off)))
		must(db.SemiSyncSource(ctx, true))
		r := loadReleased(t.TempDir())
		look := func() (s mysql.State) {
			testkit.Await(t, "the server answers", func(ctx context.Context) (err error) { s, err = db.State(ctx); return err })
			r.Look(s, asPrimary)
			return s
		}
		committed := make(chan error, 1)
		look()
		if test.waiting {
			go func() { committed <- server.Exec(ctx, write) }()
			testkit.Eventually(t, "the commit waits", func() bool { return look().SemiSync.WaitSessions > 0 })
		}
		if early := reportOf(r).Released; early != "" {
			t.Errorf("%s: %s is reported beforehand", test.sql, early)
		}
		must(server.Exec(ctx, server.SQL(test.sql)))
		s := look()
		if beat := reportOf(r); beat.Released == "" || beat.Released != s.GTIDBinlogPos || test.stillOff && !beat.SemiSync.StillOff {
			t.Errorf("%s: the report is %q with %+v; the server is at %s with %+v", test.sql, beat.Released, beat.SemiSync, s.GTIDBinlogPos, s.SemiSync)
		}
		if test.waiting {
			must(server.Exec(ctx, server.SQL(off))) // a commit that wakes after semi-sync is back may wait again
			must(<-committed)
		}
	}
}
