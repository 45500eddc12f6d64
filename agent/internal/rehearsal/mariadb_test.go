package rehearsal

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stage is a rehearsal on a real server, which also stands for the other server of its group.
type stage struct {
	*Rehearsal
	server   *testkit.Server
	db       *mysql.Server
	accounts string // the SQL of zeroagent init
}

func newStage(t *testing.T) *stage {
	silent := []string{"--innodb-buffer-pool-load-at-startup=0"} // that load logs its end at any time
	simnet.RealTime(t, "a MariaDB server")
	s := &stage{server: testkit.StartServer(t, testkit.ServerConfig{Name: "db", ID: 1, Args: silent, Settings: func(id uint32, host string, port uint16) (string, error) {
		return mysql.Settings(mysql.InitParams{SemiSync: true, ServerID: id, LogBin: "binlog", ReportHost: host, ReportPort: port})
	}})}
	var err error
	s.accounts, err = mysql.InitSQL(mysql.InitParams{
		AgentUser: "agent", AgentHosts: []string{"localhost"}, AgentPassword: "secret", BackupUser: "backup", BackupPassword: "secret",
		ReplicationUser: "repl", ReplicationPassword: "secret",
	})
	must(t, err)
	s.do(t, "DELETE FROM mysql.global_priv WHERE User=''; FLUSH PRIVILEGES;\n"+s.accounts)
	secret := func() (string, error) { return "secret", nil }
	s.db, err = mysql.New(mysql.Config{
		Address: "db.invalid:1", Socket: s.server.Socket(), User: "agent", Password: secret, ReplicationUser: "repl", ReplicationPassword: secret,
	})
	must(t, err)
	t.Cleanup(func() { must(t, s.db.Close()) })
	s.Rehearsal = New(Config{Address: s.db.Address(), Dir: t.TempDir(), Database: s.db, Scene: func() Scene {
		return Scene{
			State: mysql.State{Reachable: true, LogBin: true, Replication: &mysql.Replication{}}, PID: s.server.PID(),
			Grant: api.Grant{Members: []api.Datasource{{Address: s.db.Address()}, {Address: s.server.Addr(), ServerID: "1"}}},
		}
	}})
	s.Host = Host{BackupUser: "backup", BackupPassword: secret}
	return s
}

// do runs SQL as root, outside the binary log.
func (s *stage) do(t *testing.T, sql string) {
	t.Helper()
	must(t, s.server.Exec(t.Context(), "SET sql_log_bin=0; "+strings.TrimSuffix(strings.Split(sql, "\n\n--")[0], ";")+"; SET sql_log_bin=1"))
}

// round runs every check once.
func (s *stage) round(t *testing.T) (findings []api.Finding) {
	t.Helper()
	for _, c := range s.checks() {
		found, err := c.Try(t.Context())
		must(t, err)
		findings = append(findings, found...)
	}
	return findings
}

// remedy types the commands of a finding.
func (s *stage) remedy(t *testing.T, f api.Finding) {
	t.Helper()
	for _, c := range f.Commands {
		switch {
		case c.SQL != "":
			must(t, s.server.Exec(t.Context(), c.SQL))
		case c.Shell == "zeroagent init --print-sql --probe-user '' --agent-host 'localhost' --replication-host '%' | mariadb":
			s.do(t, s.accounts)
		default:
			t.Errorf("an unknown command: %+v", c)
		}
	}
}

// TestAgainstMariaDB: each action raises its finding, the finding's commands clear it, and nothing reaches the binary log.
func TestAgainstMariaDB(t *testing.T) {
	s := newStage(t)
	quiet := s.server.Log()
	if found := s.round(t); len(found) > 0 || s.server.Log() != quiet {
		t.Fatalf("a sound server: %+v; it logs %s", found, strings.TrimPrefix(s.server.Log(), quiet))
	}
	type action struct {
		sql  string
		kind finding.Kind // empty: harmless
		text string
	}
	actions := []action{
		{"REVOKE SELECT ON mysql.event FROM agent@localhost", finding.AgentPrivileges, "SELECT on mysql.event"},
		{"ALTER USER agent@localhost ACCOUNT LOCK", finding.AgentLoginRefused, "locked"},
		{"ALTER USER agent@localhost PASSWORD EXPIRE", finding.AgentLoginRefused, "password"},
		{"ALTER USER agent@localhost IDENTIFIED BY 'other'", finding.AgentLoginRefused, "Access denied"},
		{"ALTER USER repl WITH MAX_USER_CONNECTIONS -1", finding.SourceRefused, "max_user_connections"},
		{"REVOKE REPLICATION SLAVE ON *.* FROM repl", finding.SourceRefused, "lacks REPLICATION SLAVE"},
		{"ALTER USER repl ACCOUNT LOCK", finding.SourceRefused, "locked"},
		{"ALTER USER repl PASSWORD EXPIRE", finding.SourceRefused, "password"},
		{"DROP USER repl", finding.SourceRefused, "cannot log in"},
		{"REVOKE RELOAD ON *.* FROM backup@localhost", finding.BackupAccount, "lacks RELOAD"},
		{"SET GLOBAL gtid_strict_mode=0, GLOBAL slave_exec_mode=IDEMPOTENT", finding.SettingUnsafe, "IDEMPOTENT"},
		{"SET GLOBAL sql_slave_skip_counter=1", finding.SettingUnsafe, "skips transactions"},
		{"SET GLOBAL tx_read_only=1", finding.SettingUnsafe, "tx_read_only"},
		{"SET GLOBAL sync_binlog=0, GLOBAL binlog_format=STATEMENT, GLOBAL relay_log_recovery=1", finding.SettingRisky, "STATEMENT"},
		{"SET GLOBAL binlog_format=MIXED, GLOBAL innodb_flush_log_at_trx_commit=3", "", ""},
		{"CREATE ROLE inner_role, outer_role; GRANT PROCESS ON *.* TO inner_role; GRANT inner_role TO outer_role; GRANT outer_role TO agent@localhost; " +
			"SET DEFAULT ROLE outer_role FOR agent@localhost; REVOKE PROCESS ON *.* FROM agent@localhost", "", ""},
		{"SET DEFAULT ROLE NONE FOR agent@localhost", finding.AgentPrivileges, "lacks PROCESS"},
	}
	for p := range strings.SplitSeq("BINLOG ADMIN,BINLOG MONITOR,CONNECTION ADMIN,READ_ONLY ADMIN,RELOAD,REPLICA MONITOR,"+
		"REPLICATION MASTER ADMIN,REPLICATION SLAVE ADMIN", ",") {
		actions = append(actions, action{"REVOKE " + p + " ON *.* FROM agent@localhost", finding.AgentPrivileges, "lacks " + p})
	}
	for _, d := range actions {
		s.do(t, d.sql)
		found := s.round(t)
		if d.kind != "" {
			if len(found) != 1 || found[0].Kind != string(d.kind) || !strings.Contains(found[0].Text, d.text) {
				t.Fatalf("%s: %+v", d.sql, found)
			}
			s.remedy(t, found[0])
			found = s.round(t)
		}
		if len(found) > 0 {
			t.Fatalf("%s: what remains: %+v", d.sql, found)
		}
	}
	if state, err := s.server.Value(t.Context(), "SELECT @@gtid_binlog_state"); err != nil || state != "" {
		t.Errorf("the binary log has %q: %v", state, err)
	}
	t.Run("old connections", s.oldConnections)
	t.Run("binary logs", s.binaryLogs)
	t.Run("files", s.files)
}

// oldConnections: a connection that was opened without a privilege does not outlive the finding.
func (s *stage) oldConnections(t *testing.T) {
	s.do(t, "REVOKE READ_ONLY ADMIN ON *.* FROM agent@localhost; SET GLOBAL read_only=0")
	must(t, s.db.KeepReady(t.Context()))
	s.remedy(t, s.round(t)[0])
	s.round(t)
	must(t, s.db.SetReadOnly(t.Context()))
}

func (s *stage) binaryLogs(t *testing.T) {
	for _, step := range [][2]string{
		{"DO 0", ""},
		{"SET GLOBAL gtid_slave_pos='0-2-40'", "0-2-40"},
		{"SET SESSION gtid_seq_no=41; CREATE DATABASE a; CREATE DATABASE b", "0-1-40"},
		{"RESET MASTER; SET GLOBAL gtid_binlog_state='0-2-7,0-3-50,1-2-9'", "0-3-50,1-2-9"},
	} {
		must(t, s.server.Exec(t.Context(), step[0]))
		s.round(t)
		if s.Report().LogsAfter != step[1] {
			t.Errorf("%s: the logs begin after %q, want %q", step[0], s.Report().LogsAfter, step[1])
		}
	}
}

func (s *stage) files(t *testing.T) {
	must(t, os.Remove(s.cfg.Dir))
	s.cfg.ServerConf = filepath.Join(s.cfg.Dir, "zero.cnf")
	s.Host.Secrets = map[string]func() (string, error){"--peer-token-ref": func() (string, error) { return "", errors.New("gone") }}
	found, err := s.tryFiles(context.Background())
	must(t, err)
	if len(found) != 3 {
		t.Errorf("found %+v", found)
	}
}
