package mariadb

import (
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestInitSQLGolden(t *testing.T) {
	tests := []struct {
		name string
		p    core.InitParams
	}{
		{"plain", core.InitParams{AgentUser: "zero_agent", AgentPassword: "a", ReplicationUser: "zero_repl", ReplicationPassword: "r"}},
		{"all", core.InitParams{AgentUser: "zero_agent", AgentHosts: []string{"localhost"}, AgentPassword: "a",
			ReplicationUser: "zero_repl", ReplicationHost: "10.0.0.%", ReplicationPassword: "r", ReplicationTLS: true,
			ProbeUser: "zero_probe", ProbeHost: "10.0.1.%", ProbePassword: "p",
			ImportUser: "zero_import", ImportHost: "10.0.0.31", ImportPassword: "i",
			ManageEvents: true, SemiSync: true, ServerID: 7, ServerConf: "/etc/mysql/zero.cnf", ReportHost: "db7", ReportPort: 3307}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := InitSQL(tt.p)
			if err != nil {
				t.Fatal(err)
			}
			file := filepath.Join("testdata", "init_"+tt.name+".sql")
			if os.Getenv("UPDATE_GOLDEN") != "" {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if got != string(want) {
				t.Errorf("differs from %s (UPDATE_GOLDEN=1 renews it):\n%s", file, got)
			}
		})
	}
}

// TestInitKeepsTheProbesPassword: who prints the SQL again for another purpose locks no proxy out.
func TestInitKeepsTheProbesPassword(t *testing.T) {
	p := initParams()
	p.ProbeUser, p.ProbePassword = "zero_probe", ""
	text := must[string](t)(InitSQL(p))
	if !strings.Contains(text, "CREATE USER IF NOT EXISTS 'zero_probe'") || strings.Contains(text, "ALTER USER 'zero_probe'") {
		t.Errorf("the SQL changes the password of an account that is there:\n%s", text)
	}
}

func TestInitSQLRefuses(t *testing.T) {
	good := initParams()
	tests := []struct {
		name   string
		change func(*core.InitParams)
	}{
		{"quote in a user", func(p *core.InitParams) { p.AgentUser = "x'" }},
		{"no user", func(p *core.InitParams) { p.ReplicationUser = "" }},
		{"one user", func(p *core.InitParams) { p.ReplicationUser = p.AgentUser }},
		{"proxies that probe as the agent", func(p *core.InitParams) { p.ProbeUser = p.AgentUser }},
		{"quote in the probe host", func(p *core.InitParams) { p.ProbeHost = "%'" }},
		{"an import as the agent", func(p *core.InitParams) { p.ImportUser, p.ImportHost, p.ImportPassword = p.AgentUser, "ops", "x" }},
		{"an import from nowhere", func(p *core.InitParams) { p.ImportUser, p.ImportPassword = "zero_import", "x" }},
		{"an import without a password", func(p *core.InitParams) { p.ImportUser, p.ImportHost = "zero_import", "ops" }},
		{"newline in a host", func(p *core.InitParams) { p.ReplicationHost = "%\nGRANT" }},
		{"quote in a host", func(p *core.InitParams) { p.AgentHosts = []string{"localhost'"} }},
		{"no host", func(p *core.InitParams) { p.AgentHosts = []string{} }},
		{"newline in the report host", func(p *core.InitParams) { p.ReportHost = "x\nread_only=0" }},
		{"newline in the server conf", func(p *core.InitParams) { p.ServerConf = "/x\nread_only=0" }},
		{"no password", func(p *core.InitParams) { p.AgentPassword = "" }},
		{"a replication password that CHANGE MASTER cannot take", func(p *core.InitParams) { p.ReplicationPassword = strings.Repeat("x", 97) }},
	}
	for _, tt := range tests {
		p := good
		tt.change(&p)
		if text, err := InitSQL(p); err == nil {
			t.Errorf("%s:\n%s", tt.name, text)
		}
	}
}

// TestInitSQLAgain runs it on a replica and with another password.
func TestInitSQLAgain(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	p := initParams()
	p.AgentPassword = "another"
	text := must[string](t)(InitSQL(p))
	t.Cleanup(func() { b.exec(t, must[string](t)(InitSQL(initParams()))) })
	b.exec(t, text)
	if b.value(t, "SELECT @@gtid_binlog_state") != a.value(t, "SELECT @@gtid_binlog_state") {
		t.Error("it wrote to the binary log")
	}
	s := b.server(t, func(c *core.Config) { c.Password = func() (string, error) { return "another", nil } })
	if err := s.Ping(t.Context()); err != nil {
		t.Error(err)
	}
	if strings.Contains(text, "another") || strings.Contains(text, replPassword) {
		t.Error("it has a password")
	}
}

// TestProbeAccount logs in, and may do nothing.
func TestProbeAccount(t *testing.T) {
	t.Parallel()
	a, _, _ := servers(t)
	c := mysql.NewConfig()
	c.User, c.Passwd, c.Net, c.Addr = "zero_probe", appPassword, "tcp", a.address()
	connector, err := mysql.NewConnector(c)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	var grants string
	if err := db.QueryRowContext(t.Context(), "SELECT GROUP_CONCAT(privilege_type) FROM information_schema.user_privileges").Scan(&grants); err != nil || grants != "USAGE" {
		t.Errorf("it has %q, %v", grants, err)
	}
	if _, err := db.ExecContext(t.Context(), "SELECT THREAD_ID FROM information_schema.METADATA_LOCK_INFO"); err != nil {
		t.Errorf("it cannot see who holds a lock: %v", err)
	}
}

// TestGrantsAreMinimal takes each grant away and checks that an operation fails.
func TestGrantsAreMinimal(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	ctx := t.Context()
	on := func(n *node, f func(s *Server) error) func(t *testing.T) error {
		return func(t *testing.T) error { return f(n.server(t)) }
	}
	fence := on(a, func(s *Server) error { _, err := s.Fence(ctx, patientFence); return err })
	preflight := on(a, func(s *Server) error {
		_, err := s.Preflight(ctx, core.PreflightOptions{Role: core.RoleMaster})
		return err
	})
	killing := func(t *testing.T) error {
		boss := a.login(t, "boss")
		run(t, boss, "SELECT 1")
		return fence(t)
	}
	tests := []struct {
		grant string
		need  func(t *testing.T) error
	}{
		{"BINLOG ADMIN ON *.*", on(a, func(s *Server) error { return s.BinlogFiles().PurgeBefore(ctx, "none.000001") })},
		{"BINLOG MONITOR ON *.*", on(a, func(s *Server) error { _, err := s.Binlog(ctx, core.RoleMaster); return err })},
		{"CONNECTION ADMIN ON *.*", killing},
		{"PROCESS ON *.*", preflight},
		{"READ_ONLY ADMIN ON *.*", on(a, func(s *Server) error { return s.SetReadOnly(ctx) })},
		{"RELOAD ON *.*", killing},
		{"REPLICA MONITOR ON *.*", on(b, func(s *Server) error { _, err := s.State(ctx); return err })},
		{"REPLICATION MASTER ADMIN ON *.*", on(a, func(s *Server) error { return s.SemiSyncSource(ctx, true) })},
		{"REPLICATION SLAVE ADMIN ON *.*", on(b, func(s *Server) error { _, err := s.StopReceiving(ctx); return err })},
		{"SELECT ON mysql.event", preflight},
		{"SELECT ON mysql.global_priv", fence},
		{"SELECT ON mysql.roles_mapping", fence},
	}
	if len(tests) != len(agentGrants)+len(agentTables) {
		t.Errorf("%d grants are tested of %d", len(tests), len(agentGrants)+len(agentTables))
	}
	account := account{agentUser, "localhost"}.String()
	for _, tt := range tests {
		t.Run(tt.grant, func(t *testing.T) {
			for _, n := range []*node{a, b} {
				n.exec(t, "SET SESSION sql_log_bin=0; REVOKE "+tt.grant+" FROM "+account)
			}
			err := tt.need(t)
			for _, n := range []*node{a, b} {
				n.exec(t, "SET SESSION sql_log_bin=0; GRANT "+tt.grant+" TO "+account+"; SET GLOBAL read_only=IF(@@server_id=1, 0, 1)")
			}
			if err == nil {
				t.Error("everything works without it")
			} else if n := core.ErrNumber(err); n != core.NumSpecificAccess && n != 1142 && n != 1095 {
				t.Errorf("another error than a denial: %v", err)
			}
		})
	}
	if err := b.server(t).Resume(ctx); err != nil && !errors.Is(err, core.ErrNotReplica) {
		t.Error(err)
	}
}
