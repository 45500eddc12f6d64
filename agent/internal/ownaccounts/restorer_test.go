package ownaccounts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestAccountsReturn(t *testing.T) {
	simnet.RealTime(t, "MariaDB servers")
	accountsReturn(t, testkit.MariaDB(), "--gtid-strict-mode", "--log-slave-updates", "--slave-parallel-threads=2")
}

func TestMySQLAccountsReturn(t *testing.T) {
	simnet.RealTime(t, "MySQL servers")
	testkit.NeedMySQL(t)
	if testing.Short() {
		t.Skip("three MySQL servers take long to start")
	}
	accountsReturn(t, testkit.MySQL(), "--gtid-mode=ON", "--enforce-gtid-consistency")
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func password(text string) func() (string, error) { return func() (string, error) { return text, nil } }

// node is a server of the standby. Its administrator is boss, because the test itself needs root.
type node struct {
	*testkit.Server
	restorer *Restorer
	want     []grantRow
}

const createBoss = "CREATE USER boss@localhost IDENTIFIED BY 'b'; GRANT ALL ON *.* TO boss@localhost WITH GRANT OPTION"

func newNode(t *testing.T, server *testkit.Server, scene *Scene) *node {
	statements, err := mysql.InitStatements(mysql.InitParams{Flavor: mysql.Flavor(server.Flavor()), Strict: true, ManageEvents: true,
		AgentUser: "zero_agent", AgentPassword: "a", ReplicationUser: "zero_repl", ReplicationPassword: "r", ProbeUser: "zero_probe", ProbePassword: "p"})
	ok(t, err)
	ok(t, server.Exec(t.Context(), "SET sql_log_bin=0;"+createBoss+";"+strings.Join(statements, ";"), "SET GLOBAL "+server.Pick("read_only", "super_read_only")+"=1"))
	db, err := mysql.New(mysql.Config{Address: server.Addr(), Socket: server.Socket(), User: "zero_agent", Password: password("a"),
		ReplicationUser: "zero_repl", ReplicationPassword: password("r"), StrictAccounts: true, ManageEvents: true, StatementTimeout: time.Minute})
	ok(t, err)
	n := &node{Server: server, restorer: New(Config{
		Database: db, DBA: mysql.DBA{User: "boss", Password: password("b")}, Users: []string{"zero_agent", "zero_repl", "zero_probe"},
		Dir: t.TempDir(), RoleLock: new(rolelock.Lock), Scene: func() Scene { return *scene }, Log: hclog.NewNullLogger(),
	})}
	t.Cleanup(func() { n.restorer.hangUp(); db.Close() })
	ok(t, n.restorer.Look(t.Context()))
	n.want = n.restorer.kept.Rows
	return n
}

// settled takes one look. The server must then have exactly the source's GTIDs, and its own accounts.
func (n *node) settled(ctx context.Context, position string) error {
	has, err := n.Position(ctx)
	if err := errors.Join(err, n.restorer.Look(ctx)); err != nil {
		return err
	}
	if has != position {
		stopped, err := n.Row(ctx, n.Pick("SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS"))
		if stopped["Slave_IO_Running"] == "No" { // as the reconcile loop does
			err = n.Exec(ctx, "START ALL SLAVES")
		}
		return fmt.Errorf("server %d is at %s, want %s: %v %v", n.ServerID(), has, position, stopped["Last_SQL_Error"], err)
	}
	if same, err := n.restorer.undoOrAccept(ctx); !same || !slices.Equal(n.restorer.kept.Rows, n.want) {
		return fmt.Errorf("server %d has other accounts: %v", n.ServerID(), err)
	}
	cfg := n.restorer.cfg
	return errors.Join(cfg.DBA.Try(ctx, cfg.Database), mysql.DBA{User: "zero_agent", Password: password("a")}.Try(ctx, cfg.Database))
}

func (n *node) awaitError(t *testing.T, errno string) {
	t.Helper()
	testkit.Await(t, "error "+errno, func(context.Context) error {
		if list, err := n.restorer.stoppedAppliers(t.Context()); len(list) == 0 || list[0].errno != errno {
			return fmt.Errorf("server %d has %v (%v)", n.ServerID(), list, err)
		}
		return nil
	})
}

func accountsReturn(t *testing.T, programs testkit.Programs, args ...string) {
	ctx, scene := t.Context(), Scene{Standby: true}
	start := func(id uint32) *testkit.Server {
		return testkit.StartServer(t, testkit.ServerConfig{Programs: programs, ID: id, Args: append(args, "--log-bin=binlog", "--binlog-format=ROW")})
	}
	source, primary, replica := start(1), newNode(t, start(2), &scene), newNode(t, start(3), &scene)
	ok(t, source.Exec(ctx, "SET sql_log_bin=0;"+createBoss+"; CREATE USER feed IDENTIFIED BY 'f'; GRANT REPLICATION SLAVE ON *.* TO feed; SET sql_log_bin=1"))
	ok(t, primary.Exec(ctx, fmt.Sprintf(source.Pick(
		"CHANGE MASTER 'far' TO MASTER_HOST='%s', MASTER_PORT=%d, MASTER_USER='feed', MASTER_PASSWORD='f', MASTER_USE_GTID=slave_pos; START SLAVE 'far'",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%d, SOURCE_USER='feed', SOURCE_PASSWORD='f', SOURCE_AUTO_POSITION=1, "+
			"GET_SOURCE_PUBLIC_KEY=1 FOR CHANNEL 'far'; START REPLICA"), testkit.Loopback, source.Port())))
	ok(t, replica.Follow(ctx, primary.Instance, testkit.Account{User: "zero_repl", Password: "r"}))
	settle := func(what string) {
		t.Helper()
		position, err := source.Position(ctx)
		ok(t, err)
		testkit.Await(t, what, func(context.Context) error {
			return errors.Join(primary.settled(ctx, position), replica.settled(ctx, position))
		})
	}
	run := func(statements ...string) {
		t.Helper()
		for _, statement := range statements {
			ok(t, source.Exec(ctx, statement))
			settle(statement)
		}
	}
	run("CREATE USER zero_agent@localhost IDENTIFIED BY 'theirs'",
		"ALTER USER zero_agent@localhost IDENTIFIED BY 'other' ACCOUNT LOCK",
		"SET PASSWORD FOR zero_agent@localhost = "+source.Pick("PASSWORD('third')", "'third'"),
		"GRANT SELECT ON shop.* TO zero_agent@localhost", "REVOKE SELECT ON shop.* FROM zero_agent@localhost",
		"REVOKE ALL PRIVILEGES, GRANT OPTION FROM zero_agent@localhost",
		"RENAME USER zero_agent@localhost TO zero_probe", "DROP USER zero_probe",
		"CREATE USER 'zero_repl'@'127.%'", "GRANT PROCESS ON *.* TO 'zero_repl'@'127.%'", "DROP USER 'zero_repl'@'127.%'",
		"ALTER USER boss@localhost IDENTIFIED BY 'theirs' PASSWORD EXPIRE",
		"REVOKE ALL PRIVILEGES, GRANT OPTION FROM boss@localhost", "DROP USER boss@localhost", createBoss,
		"CREATE USER app IDENTIFIED BY 'mine', zero_agent@localhost", "CREATE DATABASE shop")
	ok(t, mysql.DBA{User: "app", Password: password("mine")}.Try(ctx, replica.restorer.cfg.Database))

	// The replica still has an account that its primary has removed, and the primary's applier is started before a look.
	ok(t, source.Exec(ctx, "CREATE USER passing, zero_repl@elsewhere"))
	position, err := source.Position(ctx)
	ok(t, err)
	testkit.Await(t, "the primary's accounts", func(context.Context) error { return primary.settled(ctx, position) })
	ok(t, source.Exec(ctx, "DROP USER passing, zero_repl@elsewhere"))
	primary.awaitError(t, "1396")
	if source.Flavor() != api.FlavorMySQL {
		replica.awaitError(t, otherOutcome)
		ok(t, primary.Exec(ctx, "START SLAVE 'far' SQL_THREAD"))
		primary.awaitError(t, loggedBefore)
	}
	failure := &mysql.Replication{SQLRunning: "No", SQLError: "DROP USER failed"}
	_, release, _ := primary.restorer.cfg.RoleLock.Try(ctx)
	for range 2 {
		if !primary.restorer.Examines(failure) {
			t.Error("the applier may start before it got help")
		}
		ok(t, primary.restorer.Look(ctx))
	}
	release()
	ok(t, primary.restorer.Look(ctx))
	if left, err := primary.restorer.stoppedAppliers(ctx); err != nil || len(left) > 0 || primary.restorer.Examines(failure) {
		t.Errorf("the applier is not given back without an error: %v, %v", left, err)
	}
	run("CREATE USER passing")

	// A rotation stays, with both passwords, and so does a change on one server.
	cfg := primary.restorer.cfg
	ok(t, primary.restorer.Change(ctx, func() error {
		return cfg.DBA.SetPasswords(ctx, cfg.Database, api.PasswordOrder{Step: api.PasswordsAccept, Agent: "a2", Replication: "r2", Probe: "p2"})
	}))
	primary.want = primary.restorer.kept.Rows
	ok(t, replica.Exec(ctx, mysql.Unlogged(mysql.Flavor(replica.Flavor()), "GRANT PROCESS ON *.* TO zero_probe")))
	replica.want, err = replica.restorer.read(ctx)
	ok(t, err)
	settle("a local change")

	// The next process undoes what happened while no agent ran.
	primary.restorer.hangUp()
	ok(t, source.Exec(ctx, "DROP USER zero_agent@localhost"))
	testkit.Eventually(t, "the account is dropped", func() bool {
		count, _ := primary.Value(ctx, "SELECT COUNT(*) FROM mysql.user WHERE User = 'zero_agent' AND Host = 'localhost'")
		return count == "0"
	})
	primary.restorer = New(cfg)
	settle("a new process")
	ok(t, mysql.DBA{User: "zero_agent", Password: password("a2")}.Try(ctx, cfg.Database))
	if fenced, err := primary.Value(ctx, "SELECT @@"+primary.Pick("read_only", "super_read_only")); fenced != "1" && fenced != "ON" {
		t.Errorf("the fence is gone (%v)", err)
	}

	scene = Scene{}
	ok(t, primary.restorer.Look(ctx))
	if _, err := os.Stat(primary.restorer.file.Path()); !os.IsNotExist(err) || primary.restorer.admin != nil {
		t.Errorf("a main site still keeps its accounts (%v)", err)
	}
}
