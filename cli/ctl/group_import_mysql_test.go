package ctl

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// TestMySQLImport imports two real servers with the import account, and then names what bars each setup.
func TestMySQLImport(t *testing.T) {
	testkit.NeedMySQL(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	start := func(id uint32, programs testkit.Programs, flavor mysql.Flavor) *testkit.Server {
		p := mysql.InitParams{
			Flavor: flavor, AgentUser: "agent", AgentPassword: "pw", ReplicationUser: "repl", ReplicationPassword: "pw", LogBin: "binlog",
			ImportUser: "zero", ImportHost: testkit.Loopback, ImportPassword: "pw",
		}
		s := testkit.StartServer(t, testkit.ServerConfig{ID: id, Programs: programs, Settings: func(id uint32, host string, port uint16) (string, error) {
			p.ServerID, p.ReportHost, p.ReportPort = id, host, port
			return mysql.Settings(p)
		}})
		script, err := mysql.InitSQL(p)
		check(err)
		check(s.Exec(t.Context(), strings.Split(script, "\n\n--")[0]))
		return s
	}
	primary, replica := start(1, testkit.MySQL(), mysql.MySQL), start(2, testkit.MySQL(), mysql.MySQL)
	// Replicas on the primary's own host are found only with this privilege.
	check(primary.Exec(t.Context(), "SET GLOBAL read_only=0", "GRANT REPLICATION SLAVE ON *.* TO zero@'"+testkit.Loopback+"'"))
	follow := func() {
		t.Helper()
		check(replica.Follow(t.Context(), primary.Instance, testkit.Account{User: "repl", Password: "pw"}))
		check(primary.Exec(t.Context(), "CREATE DATABASE IF NOT EXISTS shop"))
		check(replica.WaitCaughtUp(t.Context(), primary.Instance))
	}
	imported := func(exit int, problems ...string) string {
		t.Helper()
		got := run{discover: DiscoverMySQL, env: map[string]string{"PW": "pw"}}.
			do("group", "import", "--primary", primary.Addr(), "--user", "zero", "--password-ref", "${env:PW}", "--timeout", "1m")
		for _, problem := range problems {
			if !strings.Contains(got.err, ": problem: "+problem) {
				t.Errorf("no problem %q in:\n%s", problem, got.err)
			}
		}
		if got.code != exit {
			t.Errorf("exit %d, want %d:\n%s", got.code, exit, got.err)
		}
		return got.out
	}

	follow()
	ca, pw := filepath.Join(primary.DataDir(), "ca.pem"), func() (string, error) { return "pw", nil }
	agent, err := mysql.New(mysql.Config{
		Address: replica.Addr(), Socket: replica.Socket(), User: "agent", Password: pw, ReplicationUser: "repl", ReplicationPassword: pw,
		ReplicationTLS: mysql.ReplicationTLS{Enabled: true, CA: ca},
	})
	check(err)
	defer agent.Close()
	_, err = agent.Follow(t.Context(), mysql.Source{Host: testkit.Loopback, Port: uint16(primary.Port())})
	check(err)
	check(primary.Exec(t.Context(), "CREATE DATABASE over_tls"))
	check(replica.WaitCaughtUp(t.Context(), primary.Instance))
	printed := imported(ExitOK)
	if !strings.Contains(printed, fmt.Sprintf("replication-tls-ca: %q", ca)) {
		t.Errorf("the replica's TLS is missing:\n%s", printed)
	}
	parsed, err := conf.Parse([]byte(printed), conf.Options{})
	check(err)
	if g, _ := parsed.HostGroup("main"); g.Flavor != api.FlavorMySQL || !g.Switch.AutoClone || len(g.Write) != 2 {
		t.Errorf("the group is %+v", g)
	}

	check(replica.Exec(t.Context(), "CHANGE REPLICATION SOURCE TO SOURCE_HOST='db.invalid' FOR CHANNEL 'second'",
		"SET GLOBAL super_read_only=0, GLOBAL sql_require_primary_key=1, PERSIST_ONLY read_only=0"))
	imported(ExitUnhealthy, "single_source is 1 named channels", "read_only is off", "sql_require_primary_key is ON", "the persisted read_only is")

	other := start(3, testkit.MariaDB(), mysql.MariaDB)
	replica.Kill()
	check(replica.Start(t.Context(), fmt.Sprint("--report-port=", other.Port()))) // the import now takes the MariaDB server for the replica
	check(replica.Exec(t.Context(), "RESET REPLICA ALL"))
	follow()
	imported(ExitUnhealthy, "flavor is mariadb, on the primary mysql")

	replica.Kill()
	check(primary.Exec(t.Context(), "INSTALL PLUGIN group_replication SONAME 'group_replication.so'",
		"SET GLOBAL group_replication_group_name='aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa', GLOBAL gtid_mode=ON_PERMISSIVE"))
	imported(ExitUnhealthy, "gtid_mode is not ON", "group_replication is on")
}
