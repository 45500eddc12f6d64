package rehearsal

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
)

// mysqlStage is a stage on a MySQL server under super_read_only. Nothing but zero's settings and script has prepared it.
type mysqlStage struct{ stage }

func newMySQLStage(t *testing.T) *mysqlStage {
	simnet.RealTime(t, "a MySQL server")
	testkit.NeedMySQL(t)
	s := &mysqlStage{}
	s.server = testkit.StartServer(t, testkit.ServerConfig{Name: "db", Programs: testkit.MySQL(), Settings: func(id uint32, host string, port uint16) (string, error) {
		return mysql.Settings(mysql.InitParams{Flavor: mysql.MySQL, SemiSync: true, ServerID: id, LogBin: "binlog", ReportHost: host, ReportPort: port})
	}})
	var err error
	s.accounts, err = mysql.InitSQL(mysql.InitParams{
		Flavor: mysql.MySQL, AgentUser: "agent", AgentHosts: []string{"localhost"}, AgentPassword: "secret", BackupUser: "backup", BackupPassword: "secret",
		ReplicationUser: "repl", ReplicationPassword: "secret", ManageEvents: true,
	})
	must(t, err)
	must(t, s.server.Exec(t.Context(), s.accounts))
	secret := func() (string, error) { return "secret", nil }
	s.db, err = mysql.New(mysql.Config{
		Address: "db.invalid:1", Socket: s.server.Socket(), User: "agent", Password: secret, ReplicationUser: "repl", ReplicationPassword: secret,
		SemiSync: true, ManageEvents: true,
	})
	must(t, err)
	t.Cleanup(func() { must(t, s.db.Close()) })
	s.Rehearsal = New(Config{Address: s.db.Address(), Dir: t.TempDir(), Database: s.db, Scene: func() Scene {
		return Scene{
			State: mysql.State{Reachable: true, Flavor: mysql.MySQL, LogBin: true, Replication: &mysql.Replication{}}, PID: s.server.PID(),
			Grant: api.Grant{Members: []api.Datasource{{Address: s.db.Address()}, {Address: s.server.Addr(), ServerID: "1"}}},
		}
	}})
	s.Host = Host{BackupUser: "backup", BackupPassword: secret}
	return s
}

func (s *mysqlStage) do(t *testing.T, sql string) {
	t.Helper()
	must(t, s.server.Exec(t.Context(), mysql.Unlogged(mysql.MySQL, sql)))
}

// mysqlAction is SQL, the finding that it raises, and the SQL that ends it if the finding has no command.
type mysqlAction struct {
	sql        string
	kind       finding.Kind // empty: harmless
	text, undo string
}

func (s *mysqlStage) play(t *testing.T, actions ...mysqlAction) {
	t.Helper()
	for _, d := range actions {
		s.do(t, d.sql)
		found := s.round(t)
		if d.kind != "" {
			if len(found) != 1 || found[0].Kind != string(d.kind) || !strings.Contains(found[0].Text, d.text) {
				t.Fatalf("%s: %+v", d.sql, found)
			}
			for _, c := range found[0].Commands {
				if c.Shell == "zeroagent init --flavor mysql --print-sql --probe-user '' --agent-host 'localhost' --replication-host '%' | mysql" {
					c.SQL = s.accounts
				}
				must(t, s.server.Exec(t.Context(), c.SQL))
			}
			if d.undo != "" {
				s.do(t, d.undo)
			}
			found = s.round(t)
		}
		if len(found) > 0 {
			t.Fatalf("%s: what remains: %+v", d.sql, found)
		}
	}
}

// TestMySQLRehearsal: each action raises its finding, and the finding's commands clear it. Neither they nor the accounts' script take
// a GTID or leave super_read_only off.
func TestMySQLRehearsal(t *testing.T) {
	s := newMySQLStage(t)
	// No login has filled the cache of caching_sha2_password yet, so the trial of the source sends the password under TLS.
	if found := s.round(t); len(found) > 0 {
		t.Fatalf("a sound server: %+v", found)
	}
	t.Run("accounts", s.accountActions)
	t.Run("TLS", s.tls)
	t.Run("settings", s.settingActions)
	t.Run("L5 a persisted variable beats my.cnf", s.persisted)
	t.Run("L4 a filter leaves rows out and keeps their GTIDs", s.filters)
	t.Run("plugins", s.plugins)
	if got, err := s.server.Value(t.Context(), "SELECT CONCAT(@@super_read_only, @@gtid_executed)"); err != nil || got != "1" {
		t.Errorf("super_read_only and the GTIDs are %q: %v", got, err)
	}
}

func (s *mysqlStage) accountActions(t *testing.T) {
	s.play(t, []mysqlAction{
		{"REVOKE SYSTEM_VARIABLES_ADMIN, CLONE_ADMIN, RELOAD ON *.* FROM agent@localhost", finding.AgentPrivileges, "lacks CLONE_ADMIN, RELOAD, SYSTEM_VARIABLES_ADMIN", ""},
		{"ALTER USER agent@localhost ACCOUNT LOCK", finding.AgentLoginRefused, "locked", ""},
		{"ALTER USER agent@localhost PASSWORD EXPIRE", finding.AgentLoginRefused, "expired", ""},
		{"ALTER USER agent@localhost IDENTIFIED BY 'other'", finding.AgentLoginRefused, "Access denied", ""},
		{"REVOKE BACKUP_ADMIN ON *.* FROM repl", finding.SourceRefused, "lacks BACKUP_ADMIN", ""},
		{"ALTER USER repl IDENTIFIED BY 'other'", finding.SourceRefused, "cannot log in", ""},
		{"REVOKE BACKUP_ADMIN ON *.* FROM backup@localhost", finding.BackupAccount, "lacks BACKUP_ADMIN", ""},
		{"SET GLOBAL partial_revokes=ON; REVOKE EVENT ON mysql.* FROM agent@localhost", finding.AgentPrivileges, "lacks EVENT", ""},
		{"CREATE ROLE inner_role, outer_role; GRANT PROCESS ON *.* TO inner_role; GRANT inner_role TO outer_role; GRANT outer_role TO agent@localhost; " +
			"SET DEFAULT ROLE outer_role TO agent@localhost; REVOKE PROCESS ON *.* FROM agent@localhost", "", "", ""},
		{"SET DEFAULT ROLE NONE TO agent@localhost", finding.AgentPrivileges, "lacks PROCESS", ""},
	}...)
	s.do(t, "REVOKE SELECT ON performance_schema.* FROM agent@localhost")
	found, err := s.tryAgent(t.Context()) // the other checks cannot run now
	must(t, err)
	if len(found) != 1 || !strings.Contains(found[0].Text, "SELECT on performance_schema.*") {
		t.Fatalf("without the performance schema: %+v", found)
	}
	s.remedy(t, found[0])
}

// tls uses the certificates that MySQL generates. They name no host.
func (s *mysqlStage) tls(t *testing.T) {
	s.do(t, "ALTER USER repl REQUIRE X509")
	defer s.do(t, "ALTER USER repl REQUIRE NONE")
	file := func(name string) string { return filepath.Join(s.server.DataDir(), name) }
	sound := mysql.ReplicationTLS{Enabled: true, CA: file("ca.pem"), Cert: file("client-cert.pem"), Key: file("client-key.pem")}
	for want, spoil := range map[string]func(*mysql.ReplicationTLS){
		"":                           func(*mysql.ReplicationTLS) {},
		"needs a client certificate": func(c *mysql.ReplicationTLS) { c.Cert, c.Key = "", "" },
		"x509":                       func(c *mysql.ReplicationTLS) { c.Verify = true },
		"a named authority":          func(c *mysql.ReplicationTLS) { c.Verify, c.CA = true, "" },
	} {
		secret := func() (string, error) { return "secret", nil }
		cfg := mysql.Config{
			Address: "db.invalid:1", Socket: s.server.Socket(), User: "agent", Password: secret,
			ReplicationUser: "repl", ReplicationPassword: secret, ReplicationTLS: sound,
		}
		spoil(&cfg.ReplicationTLS)
		db, err := mysql.New(cfg)
		must(t, err)
		_, err = db.TrySource(t.Context(), mysql.Source{Host: testkit.Loopback, Port: uint16(s.server.Port())})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
		must(t, db.Close())
	}
}

func (s *mysqlStage) settingActions(t *testing.T) {
	const change = "CHANGE REPLICATION SOURCE TO "
	s.play(t, []mysqlAction{
		{"SET GLOBAL replica_exec_mode=IDEMPOTENT, GLOBAL binlog_error_action=IGNORE_ERROR", finding.SettingUnsafe, "IDEMPOTENT", ""},
		{"SET GLOBAL sync_binlog=0, GLOBAL binlog_order_commits=0", finding.SettingRisky, "binlog_order_commits", ""},
		{"SET GLOBAL rpl_semi_sync_source_wait_for_replica_count=2", finding.SettingRisky, "stops all writes", ""},
		{change + "SOURCE_HOST='db.invalid', SOURCE_AUTO_POSITION=1", "", "", ""},
		{change + "SOURCE_CONNECTION_AUTO_FAILOVER=1", finding.SettingUnsafe, "chooses its own source", change + "SOURCE_CONNECTION_AUTO_FAILOVER=0"},
		{"SET GLOBAL binlog_format=STATEMENT; START REPLICA SQL_THREAD", finding.SettingRisky, "binlog_format", ""},
		{change + "PRIVILEGE_CHECKS_USER=repl", finding.SettingUnsafe, "PRIVILEGE_CHECKS_USER", change + "PRIVILEGE_CHECKS_USER=NULL"},
		{change + "REQUIRE_TABLE_PRIMARY_KEY_CHECK=GENERATE", finding.SettingUnsafe, "GENERATE", change + "REQUIRE_TABLE_PRIMARY_KEY_CHECK=STREAM"},
	}...)
}

func (s *mysqlStage) persisted(t *testing.T) {
	s.play(t, []mysqlAction{
		{"SET PERSIST_ONLY long_query_time=3, PERSIST_ONLY super_read_only=1, PERSIST_ONLY rpl_semi_sync_source_enabled=0", "", "", ""},
		{"SET PERSIST_ONLY read_only=0, PERSIST_ONLY super_read_only=OFF", finding.SettingUnsafe, "persisted super_read_only", ""},
		{"SET PERSIST rpl_semi_sync_source_timeout=1000", finding.SettingUnsafe, "persisted rpl_semi_sync_source_timeout", ""},
		{"SET PERSIST replica_exec_mode=IDEMPOTENT", finding.SettingUnsafe, "persisted replica_exec_mode", ""},
	}...)
	s.do(t, "SET PERSIST_ONLY rpl_semi_sync_replica_enabled=1")
	checks, err := s.db.Preflight(t.Context(), mysql.PreflightOptions{Role: mysql.RoleSlave})
	must(t, err)
	if !slices.ContainsFunc(checks, func(f mysql.Finding) bool { return !f.OK && f.Rule == "the persisted rpl_semi_sync_replica_enabled" }) {
		t.Errorf("the preflight of a candidate says %+v", checks)
	}
	s.do(t, "RESET PERSIST")
}

func (s *mysqlStage) filters(t *testing.T) {
	sound, err := s.db.ClientView(t.Context())
	must(t, err)
	if len(fit.Compare(&sound, &sound)) > 0 || !strings.HasSuffix(sound.Settings[fit.TimeZone], ":00") || sound.NoEvents != "" {
		t.Fatalf("a sound server has the view %+v", sound)
	}
	for _, step := range [][2]string{
		{"CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB=(shop)", "replicate_ignore_db"},
		{"CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB=(); CHANGE REPLICATION SOURCE TO SOURCE_HOST='db.invalid'; " +
			"CHANGE REPLICATION FILTER REPLICATE_WILD_DO_TABLE=('a.%') FOR CHANNEL ''", "replicate_wild_do_table"},
	} {
		s.do(t, step[0])
		view, err := s.db.ClientView(t.Context())
		must(t, err)
		filters, err := s.db.Filters(t.Context())
		must(t, err)
		if refusing := fit.Refusing(fit.Compare(&sound, &view)); len(refusing) != 1 || refusing[0].Name != step[1] || len(filters) != 1 || filters[step[1]] == "" {
			t.Errorf("%s: a switch is refused for %+v, and the filters are %v", step[0], refusing, filters)
		}
	}
	s.do(t, "RESET REPLICA ALL")
}

// plugins: the script completes semi-sync under the name that the server already uses.
func (s *mysqlStage) plugins(t *testing.T) {
	s.do(t, "UNINSTALL PLUGIN rpl_semi_sync_source; UNINSTALL PLUGIN rpl_semi_sync_replica")
	if found := s.round(t); len(found) != 1 || !strings.Contains(found[0].Text, "semi-sync plugin is missing") {
		t.Errorf("without semi-sync: %+v", found)
	}
	want := "clone,rpl_semi_sync_replica,rpl_semi_sync_source"
	if version, err := s.server.Version(t.Context()); err != nil || strings.HasPrefix(version, "8.") { // 9 has only the new names
		s.do(t, "INSTALL PLUGIN rpl_semi_sync_slave SONAME 'semisync_slave.so'")
		want = "clone,rpl_semi_sync_master,rpl_semi_sync_slave"
	}
	must(t, s.server.Exec(t.Context(), s.accounts))
	view, err := s.db.ClientView(t.Context())
	if found := s.round(t); err != nil || view.Settings[fit.Plugins] != want || len(found) > 0 {
		t.Errorf("the plugins are %q, want %q: %v, %+v", view.Settings[fit.Plugins], want, err, found)
	}
}
