package adminfence

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

// rig is a read-only server with a running Fence. Its sessions take no role.
type rig struct {
	*testkit.Server
	t       *testing.T
	db      *mysql.Server
	dba     mysql.DBA
	role    atomic.Int32
	changes atomic.Int32
	warning atomic.Value // the last text of the finding
}

func (r *rig) SetWarning(_ finding.Kind, text string) { r.warning.Store(text) }

func password(text string) func() (string, error) { return func() (string, error) { return text, nil } }

var initParams = mysql.InitParams{Strict: true, AgentUser: "zero_agent", AgentPassword: "a", ReplicationUser: "zero_repl", ReplicationPassword: "r",
	ProbeUser: "zero_probe", ProbePassword: "p"}

func newRig(t *testing.T) *rig {
	simnet.RealTime(t, "a MariaDB server")
	r := &rig{t: t, dba: mysql.DBA{User: "root", Password: password("")}}
	r.Server = testkit.StartServer(t, testkit.ServerConfig{ID: 2, Args: []string{"--log-bin=binlog", "--read-only", "--log-slave-updates"}})
	r.initAccounts()
	r.do("SET sql_log_bin=0; CREATE DATABASE shop; CREATE TABLE shop.t (id INT); CREATE USER `bo'ss``\\`@'%', batch; GRANT ALL ON *.* TO `bo'ss``\\`@'%', batch")
	var err error
	r.db, err = mysql.New(mysql.Config{Address: r.Addr(), Socket: r.Socket(), User: "zero_agent", Password: password("a"), StrictAccounts: true,
		ReplicationUser: "zero_repl", ReplicationPassword: password("r"), AdminUsers: []string{"root", "bo'ss`\\"}, StatementTimeout: time.Minute})
	r.ok(err)
	if v, err := r.Value(t.Context(), "SELECT VERSION() REGEXP '^10[.]([0-9]|10)[.]'"); err != nil || v == "1" {
		t.Skip("SUPER writes on this version", err)
	}
	fence := New(Config{
		Database: r.db, DBA: r.dba, Alarms: r, Log: hclog.New(&hclog.LoggerOptions{Output: t.Output()}),
		Scene:  func() Scene { return Scene{Role: Role(r.role.Load()), Reachable: true, DataDir: r.DataDir()} },
		Within: func(_ context.Context, change func() error) error { r.changes.Add(1); return change() },
	})
	var running sync.WaitGroup
	running.Go(func() { fence.Run(t.Context()) })
	t.Cleanup(func() { running.Wait(); r.db.Close() })
	return r
}

func (r *rig) ok(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) do(statements ...string) {
	r.t.Helper()
	r.ok(r.Exec(r.t.Context(), statements...))
}

func (r *rig) initAccounts() {
	statements, err := mysql.InitStatements(initParams)
	r.ok(err)
	r.do(statements...)
}

func (r *rig) refused(ctx context.Context) error {
	if err := r.Exec(ctx, "SET STATEMENT sql_log_bin=0 FOR DELETE FROM shop.t"); err == nil || !strings.Contains(err.Error(), "1290") {
		return fmt.Errorf("root's write: %v", err)
	}
	return nil
}

func (r *rig) becomeReplica() {
	r.role.Store(int32(Replica))
	testkit.Await(r.t, "the fence", r.refused)
}

// writers lists the accounts and roles that have the privilege themselves.
const writers = `SELECT GROUP_CONCAT(User ORDER BY User) FROM mysql.global_priv
WHERE CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & 1 << 33 AND User NOT IN ('zero_agent', 'mysql')`

func (r *rig) shows(query, want string) {
	r.t.Helper()
	testkit.Await(r.t, query, func(ctx context.Context) error {
		if got, err := r.Value(ctx, query); got != want || err != nil {
			return fmt.Errorf("%q (%v), want %q", got, err, want)
		}
		return nil
	})
}

func TestRootWritesOnAReplicaOnlyOnPurpose(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	r.becomeReplica()
	r.shows(writers, "batch,zero_repair")
	r.do("FLUSH LOCAL PRIVILEGES")
	r.ok(r.refused(ctx))

	// The manual's repairs, and the agent's own.
	r.do("SET ROLE zero_repair", "SET sql_log_bin=0", "INSERT INTO shop.t VALUES (1)")
	r.do(mysql.Unlogged(mysql.MariaDB, "GRANT PROCESS ON *.* TO zero_probe"))
	r.initAccounts()
	r.ok(r.dba.SetPasswords(ctx, r.db, api.PasswordOrder{Agent: "a", Replication: "r", Probe: "next"}))

	// A copy of another site's data gets root's row, but no role.
	carried, err := mysql.CarryAccounts(ctx, r.db, nil, []string{"root"})
	r.ok(err)
	r.role.Store(int32(Undecided))
	r.do("SET ROLE zero_repair", "SET sql_log_bin=0", "DELETE FROM mysql.roles_mapping WHERE User='root'", carried)
	r.shows(writers, "batch,root,zero_repair")
	r.becomeReplica()

	r.role.Store(int32(Primary))
	r.shows(writers, "batch,bo'ss`\\,root")
	r.shows("SELECT COUNT(*) FROM mysql.roles_mapping", "0")
	r.do("DO 0") // ends the pool's session, which has the rights of its login
	r.do("SET sql_log_bin=0", "GRANT ALL ON *.* TO batch")
	r.shows("SELECT @@gtid_binlog_pos", "")
}

func TestReplicatedGrantsDoNotLiftTheFence(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	r.becomeReplica()
	primary := testkit.StartServer(t, testkit.ServerConfig{ID: 1, Args: []string{"--log-bin=binlog"}})
	r.ok(primary.Exec(ctx, "SET sql_log_bin=0; CREATE USER feed, `bo'ss``\\`@'%'; GRANT REPLICATION SLAVE ON *.* TO feed"))
	r.do(fmt.Sprintf("CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d, MASTER_USER='feed', MASTER_USE_GTID=slave_pos; START SLAVE", primary.Port()))
	r.ok(primary.Exec(ctx, "CREATE USER root@'%'; GRANT ALL ON *.* TO root@localhost, root@'%' WITH GRANT OPTION; REVOKE ALL ON *.* FROM `bo'ss``\\`@'%'"))
	r.shows("SELECT @@gtid_slave_pos", "0-1-3")
	r.shows(writers, "batch,zero_repair")
	r.do("DO 0") // ends the pooled session, which may be older than the REVOKE
	r.ok(r.refused(ctx))
	r.role.Store(int32(Primary))
	r.shows(writers, "batch,root,root")
	r.shows("SELECT @@gtid_binlog_state", "0-1-3")
}

func TestARefusedLoginIsAFinding(t *testing.T) {
	r := newRig(t)
	root, err := r.DB().Conn(t.Context())
	r.ok(err)
	defer root.Close()
	alter := func(password, want string) {
		t.Helper()
		_, err := root.ExecContext(t.Context(), "SET STATEMENT sql_log_bin=0 FOR ALTER USER root@localhost IDENTIFIED BY '"+password+"'")
		r.ok(err)
		r.role.Store(int32(Replica))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for {
			text, told := r.warning.Load().(string)
			if told && strings.HasPrefix(text, want) && (text == "") == (want == "") {
				return
			}
			if !wait.Sleep(ctx, lookEvery) {
				t.Fatalf("the finding is %q, want %q", text, want)
			}
		}
	}
	alter("secret", "the agent cannot log in as root, so read_only does not stop")
	alter("", "")
}

func TestAMappingWithoutItsRoleIsRemoved(t *testing.T) {
	r := newRig(t)
	r.becomeReplica()
	r.role.Store(int32(Undecided))
	r.do("SET ROLE zero_repair", "SET sql_log_bin=0", "DELETE FROM mysql.global_priv WHERE User='zero_repair'", "FLUSH PRIVILEGES", accounts.DropRepairRole)
	r.shows(writers, "batch,bo'ss`\\,root")
	r.shows("SELECT COUNT(*) FROM mysql.roles_mapping", "0")
}

func TestUpgradeWorksOnAReplica(t *testing.T) {
	r := newRig(t)
	r.becomeReplica()
	upgrade := func(option string) {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), "mariadb-upgrade", "--no-defaults", "--socket", r.Socket(), "--upgrade-system-tables", option).CombinedOutput()
		if err != nil || strings.Contains(string(out), "read-only") {
			t.Fatalf("%v: %.2000s", err, out)
		}
		testkit.Await(t, "the fence after the upgrade", r.refused)
	}
	const lost = "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA='mysql' AND TABLE_NAME='help_topic'"
	info := filepath.Join(r.DataDir(), infoFiles[0])
	for _, option := range []string{"--version-check", "--force"} { // as after the package's upgrade, and by hand
		r.do(mysql.Unlogged(mysql.MariaDB, "DROP TABLE mysql.help_topic"))
		if option != "--force" {
			r.ok(os.WriteFile(info, []byte("10.6.0-MariaDB"), 0o644))
		}
		upgrade(option)
		r.shows(lost, "1")
	}
	before := r.changes.Load()
	upgrade("--version-check") // as at every start
	if after := r.changes.Load(); after != before {
		t.Errorf("an upgrade with nothing to do has changed the accounts %d times", after-before)
	}
	r.shows("SELECT @@gtid_binlog_pos", "")
}
