package agent

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// node is a real server with its agent and a keeper of its own.
type node struct {
	*rig
	mariadb *testkit.Server
	root    *sql.DB
	me      api.Datasource
	keeper  *keeper
	db      *mysql.Server
	agents  string // data directory of the agent

	degraded bool // the keepers recorded its group as degraded
}

// pair starts two fresh servers, which end with the test.
func pair(t *testing.T) (a, b *node) {
	t.Helper()
	nodes := fleet(t, 2)
	return nodes[0], nodes[1]
}

// fleet starts that many fresh servers with their agents, which do not run yet.
func fleet(t *testing.T, count int) (nodes []*node) {
	t.Helper()
	simnet.RealTime(t, "MariaDB servers")
	settings := func(id uint32, host string, port uint16) (string, error) {
		return mysql.Settings(mysql.InitParams{SemiSync: true, ServerID: id, LogBin: "bin", ReportHost: host, ReportPort: port})
	}
	for id := 1; id <= count; id++ {
		s := testkit.StartServer(t, testkit.ServerConfig{ID: uint32(id), Settings: settings})
		n := &node{mariadb: s, root: s.DB(), me: api.Datasource{Address: s.Addr(), ServerID: strconv.Itoa(id)}, keeper: new(keeper)}
		n.prepareAccounts(t)
		n.startAgent(t)
		nodes = append(nodes, n)
	}
	return nodes
}

// start starts the server again, with more arguments, and waits until it answers.
func (n *node) start(t *testing.T, more ...string) {
	t.Helper()
	ok(t, n.mariadb.Start(t.Context(), more...))
}

func (n *node) prepareAccounts(t *testing.T) {
	t.Helper()
	text, err := mysql.InitSQL(mysql.InitParams{AgentUser: "zero_agent", AgentPassword: "ap", ReplicationUser: "zero_repl", ReplicationPassword: "rp", ReplicationHost: "localhost", SemiSync: true})
	ok(t, err)
	n.exec(t, text)
}

func (n *node) startAgent(t *testing.T) {
	t.Helper()
	secret := func(s string) func() (string, error) { return func() (string, error) { return s, nil } }
	n.agents = dataDir(t)
	db, err := mysql.New(Files(n.agents).WithPaths(mysql.Config{
		Address: n.me.Address, Socket: n.mariadb.Socket(), User: "zero_agent", Password: secret("ap"),
		ReplicationUser: "zero_repl", ReplicationPassword: secret("rp"), AdminUsers: []string{"root"}, SemiSync: true, StatementTimeout: 10 * time.Second,
	}))
	ok(t, err)
	t.Cleanup(func() { _ = db.Close() }) // of connections that the server had closed
	n.db = db
	n.openAgent(t)
}

// openAgent opens the agent, the next process on its directory.
func (n *node) openAgent(t *testing.T) {
	t.Helper()
	cfg := config(n.agents, n.db)
	cfg.StateTimeout, cfg.ServerConf = 10*time.Second, filepath.Join(n.agents, "server.cnf")
	mature(t, n.agents)
	a, err := Open(cfg)
	ok(t, err)
	t.Cleanup(func() { _ = a.Close() }) // a test may have closed it
	n.rig = &rig{Agent: a, t: t, call: asRole(t, api.RoleKeeper)}
}

func (n *node) exec(t *testing.T, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, err := n.root.ExecContext(ctx, text); err != nil {
		t.Fatalf("%s: %v", n.me.Address, err)
	}
}

func (n *node) value(t *testing.T, query string) string {
	t.Helper()
	var v string
	ok(t, n.root.QueryRowContext(t.Context(), query).Scan(&v))
	return v
}

// replicate leaves acknowledgements to the agent. A starting agent would turn them off until its keeper answers.
func (n *node) replicate(t *testing.T, source *node) {
	t.Helper()
	n.exec(t, fmt.Sprintf(`CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%s, MASTER_USER='zero_repl', MASTER_PASSWORD='rp',
MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.5, MASTER_USE_GTID=slave_pos; START SLAVE`, source.me.Address[len("127.0.0.1:"):]))
}

func (n *node) awaitAcknowledgers(t *testing.T, count int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(testkit.DefaultPatience))
	defer cancel()
	ok(t, n.mariadb.WaitAcknowledgers(ctx, count))
}

// order gives an order and says how long it took.
func (n *node) order(t *testing.T, s api.Stamp, name string, body any) api.AgentState {
	t.Helper()
	began := time.Now()
	answer, err := n.give(s, name, body)
	ok(t, err)
	t.Logf("%s took %v", name, time.Since(began).Round(10*time.Microsecond))
	return answer
}

// TestRealPair is the main path on real servers: the reconcile loop makes the primary, a
// planned switch moves it, a second one is rolled back, and the reconcile loop fixes what
// somebody broke.
func TestRealPair(t *testing.T) {
	a, b := pair(t)
	recorded := make(chan api.Event, 8)
	RecordEventsWith(b.Agent, func(e api.Event) { recorded <- e })
	named := func(s api.Stamp, committed uint64, n *node) []api.Grant {
		g := grant(s, committed, n.me.Address, true)
		g.Primary, g.Acknowledge = n.me, true
		return []api.Grant{g}
	}
	b.replicate(t, a)
	for _, n := range []*node{a, b} {
		n.keeper.grants = named(stamp(0, api.StepIdle), 0, a)
		n.run(n.keeper)
	}
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	if on := a.value(t, "SELECT @@global.rpl_semi_sync_master_enabled"); on != "1" {
		t.Error("it acknowledges commits that nobody else has")
	}
	a.awaitAcknowledgers(t, 1)
	eventually(t, "the replica is one", func() bool {
		s, err := b.server.Probe(t.Context())
		return err == nil && s.Replication != nil && s.Replication.Running()
	})
	a.exec(t, "CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY); INSERT INTO app.t VALUES (1)")

	// A planned switch. The keepers' grants are those of the switch, as they are then.
	say := func(s api.Stamp, committed uint64, n *node, open bool) {
		for _, to := range []*node{a, b} {
			g := named(s, committed, n)
			g[0].Open = open
			to.keeper.set(func() { to.keeper.grants = g })
		}
	}
	say(stamp(1, api.StepStopping), 0, a, true)
	prepared := b.order(t, stamp(1, api.StepStopping), api.PrepareDatasource, api.PrepareDatasourceRequest{HostGroup: "orders", Candidate: b.me})
	if prepared.Role != "replica" || prepared.Source != a.me.Address {
		t.Errorf("prepared: %+v", prepared)
	}
	say(stamp(1, api.StepFencing), 0, a, false)
	fenced := a.order(t, stamp(1, api.StepFencing), api.FenceDatasource, api.FenceDatasourceRequest{HostGroup: "orders", Primary: a.me, BoundMS: 30_000})
	if !fenced.ReadOnly || a.value(t, "SELECT @@global.read_only") != "1" {
		t.Errorf("fenced: %+v", fenced)
	}
	say(stamp(1, api.StepCatchingUp), 0, a, false)
	b.order(t, stamp(1, api.StepCatchingUp), api.WaitPosition, api.WaitPositionRequest{HostGroup: "orders", Candidate: b.me,
		GTID: fenced.Binlog.GTIDBinlogPos, State: fenced.Binlog.GTIDBinlogState, TimeoutMS: 60_000})
	say(stamp(1, api.StepPromoting), 1, b, true)
	promoted := b.order(t, stamp(1, api.StepPromoting), api.PromoteDatasource, api.PromoteDatasourceRequest{HostGroup: "orders", Primary: b.me})
	if promoted.ReadOnly || b.value(t, "SELECT @@global.read_only") != "0" {
		t.Errorf("promoted: %+v", promoted)
	}
	say(stamp(1, api.StepIdle), 1, b, true)
	followed := a.order(t, stamp(1, api.StepIdle), api.FollowDatasource, api.FollowDatasourceRequest{HostGroup: "orders", Replica: a.me, Primary: b.me, Acknowledge: true})
	if !followed.ReadOnly || followed.Source != b.me.Address {
		t.Errorf("followed: %+v", followed)
	}
	b.exec(t, "INSERT INTO app.t VALUES (2)")
	eventually(t, "the old primary has the new row", func() bool { return a.value(t, "SELECT COUNT(*) FROM app.t") == "2" })

	// Another one, which is rolled back.
	say(stamp(2, api.StepFencing), 1, b, false)
	b.order(t, stamp(2, api.StepFencing), api.FenceDatasource, api.FenceDatasourceRequest{HostGroup: "orders", Primary: b.me, BoundMS: 30_000})
	say(stamp(2, api.StepRollingBack), 1, b, true)
	restored := b.order(t, stamp(2, api.StepRollingBack), api.RestoreDatasource, api.RestoreDatasourceRequest{HostGroup: "orders", Primary: b.me})
	if restored.ReadOnly || b.value(t, "SELECT @@global.read_only") != "0" {
		t.Errorf("restored: %+v", restored)
	}
	say(stamp(2, api.StepIdle), 1, b, true)
	beats := b.keeper.count() // each answer is followed by a pass of the loop, and until one has run, read_only may be the switch's
	eventually(t, "the agent has seen its primary open", func() bool { return b.keeper.count() > beats+3 })

	// What somebody breaks by hand, the reconcile loop fixes. It leaves a stopped applier alone.
	a.exec(t, "STOP SLAVE; SET GLOBAL read_only=0")
	b.exec(t, "SET GLOBAL read_only=1")
	eventually(t, "the primary is writable again", func() bool { return b.value(t, "SELECT @@global.read_only") == "0" })
	eventually(t, "an event", func() bool { return len(recorded) > 0 })
	if e := <-recorded; e.Request != "ReadOnlyUndone" || len(recorded) > 0 {
		t.Errorf("the event is %+v, and %d more follow", e, len(recorded))
	}
	eventually(t, "the other one receives again, read-only", func() bool {
		s, err := a.server.Probe(t.Context())
		return err == nil && s.ReadOnly && s.Replication.Receiving()
	})
	b.exec(t, "INSERT INTO app.t VALUES (3)") // it acknowledges
	eventually(t, "a finding", func() bool { return strings.Contains(a.View().Alarm, "stopped its SQL thread") })
	if rows := a.value(t, "SELECT COUNT(*) FROM app.t"); rows != "2" {
		t.Errorf("the stopped applier has brought the table to %s rows", rows)
	}
	a.exec(t, "START SLAVE")
	eventually(t, "the rows are the same", func() bool { return a.value(t, "SELECT COUNT(*) FROM app.t") == "3" })
	for _, n := range []*node{a, b} {
		eventually(t, "no alarm", func() bool { return n.View().Alarm == "" })
	}
}
