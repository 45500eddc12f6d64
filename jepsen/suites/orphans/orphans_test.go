package orphans

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/enter"
	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/tcpalive"
)

var tier fault.Tier

func TestMain(m *testing.M) {
	want, err := enter.Wanted()
	if err == nil {
		tier, err = enter.Enter(want)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// The hosts of the clients.
const lost, rebooted, alive, hosts = 0, 1, 2, 3

const password = "orphans"

// site is one server, and the hosts of its clients.
type site struct {
	*testing.T
	ctx     context.Context
	network *netns.Bridge
	root    *testkit.Server
	agent   *mysql.Server
}

func (s *site) ok(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func newSite(t *testing.T, flavor mysql.Flavor) *site {
	if tier < fault.TierA {
		t.Skipf("NOT TESTED: this runs in tier %s and needs A: run as root", tier)
	}
	fleet.Reserve(t, fleet.Light)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	s := &site{T: t, ctx: ctx}
	programs, err := testkit.ProgramsOf(string(flavor))
	s.ok(err)
	s.network, err = netns.NewBridge(netns.Config{Nodes: hosts})
	s.ok(err)
	t.Cleanup(func() { s.ok(s.network.Close()) })
	p := mysql.InitParams{
		Flavor: flavor, AgentUser: "zero_agent", AgentPassword: password, ReplicationUser: "zero_repl", ReplicationPassword: password, SemiSync: true,
	}
	accounts, err := mysql.InitSQL(p)
	s.ok(err)
	pool := &testkit.Pool{Size: 1, Prepare: accounts, Config: testkit.ServerConfig{
		Programs: programs, Host: s.network.Addr(fault.Driver).String(), Args: []string{"--bind-address=*", "--innodb-lock-wait-timeout=600"},
		Settings: func(id uint32, host string, port uint16) (string, error) {
			p.ServerID, p.ReportHost, p.ReportPort, p.LogBin = id, host, port, "binlog"
			return mysql.Settings(p)
		},
	}}
	t.Cleanup(func() { s.ok(pool.Close()) })
	s.root = pool.Take(t).Servers[0]
	secret := func() (string, error) { return password, nil }
	s.agent, err = mysql.New(mysql.Config{
		Address: s.root.Addr(), Socket: s.root.Socket(), User: p.AgentUser, Password: secret, ReplicationUser: p.ReplicationUser, ReplicationPassword: secret,
		StatementTimeout: time.Minute,
	})
	s.ok(err)
	t.Cleanup(func() { s.ok(s.agent.Close()) })
	_, err = s.agent.State(ctx)
	s.ok(err)
	s.ok(s.root.Exec(ctx, "SET GLOBAL read_only=0", s.root.SQL("SET GLOBAL rpl_semi_sync_master_enabled=0"),
		s.root.Pick("INSTALL SONAME 'metadata_lock_info'", "DO 0"), "CREATE DATABASE app", "CREATE USER app", "GRANT ALL ON app.* TO app",
		"CREATE TABLE app.t (id INT PRIMARY KEY, n INT DEFAULT 0)", "INSERT INTO app.t (id) VALUES (1), (2), (3), (4), (5), (6), (7)",
		"CREATE TABLE app.report AS SELECT 1 AS n"))
	return s
}

type session struct {
	*site
	id     string
	conn   *sql.Conn
	socket net.Conn
	result chan error // of the statement that waits
}

func (s *site) proxy(host int, statements ...string) *session {
	return s.connect(tcpalive.Dialer().Net, host, statements...)
}

func (s *site) connect(dialer net.Dialer, host int, statements ...string) *session {
	c := &session{site: s, result: make(chan error, 1)}
	cfg := driver.NewConfig()
	cfg.User, cfg.Addr, cfg.DBName, cfg.Logger = "app", s.root.Addr(), "app", &driver.NopLogger{}
	cfg.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		err := netns.In(s.network.Namespace(host), func() (err error) {
			c.socket, err = dialer.DialContext(ctx, network, address)
			return err
		})
		return c.socket, err
	}
	connector, err := driver.NewConnector(cfg)
	s.ok(err)
	db := sql.OpenDB(connector)
	c.conn, err = db.Conn(s.ctx)
	s.ok(err)
	s.Cleanup(func() { _, _ = c.conn.Close(), db.Close() }) // many are broken
	s.ok(c.conn.QueryRowContext(s.ctx, "SELECT CONNECTION_ID()").Scan(&c.id))
	for _, statement := range statements {
		_, err := c.conn.ExecContext(s.ctx, statement)
		s.ok(err)
	}
	return c
}

// state is in lower case, and is "gone" for a killed session.
func (c *session) state() string {
	state, err := c.root.Value(c.ctx, "SELECT IFNULL(MAX(IFNULL(STATE, '')), 'gone') FROM information_schema.PROCESSLIST WHERE COMMAND <> 'Killed' AND ID = "+c.id)
	c.ok(err)
	return strings.ToLower(state)
}

// waits returns once the statement has the state.
func (c *session) waits(statement, state string) *session {
	var running sync.WaitGroup
	c.Cleanup(running.Wait)
	running.Go(func() {
		_, err := c.conn.ExecContext(c.ctx, statement)
		c.result <- err
	})
	testkit.Eventually(c, statement, func() bool { return strings.Contains(c.state(), state) })
	return c
}

// until does the agent's work until something has happened.
func (s *site) until(what string, since time.Time, happened func() bool) {
	s.Helper()
	s.ok(testkit.Poll(s.ctx, 500*time.Millisecond, func(context.Context) error {
		s.ok(mysql.EndOrphans(s.ctx, s.agent))
		if !happened() {
			return fmt.Errorf("still waiting for %s", what)
		}
		return nil
	}))
	s.Logf("%s: %.1f s", what, time.Since(since).Seconds())
}

func (s *site) remain(sessions map[string]*session) {
	s.Helper()
	for what, c := range sessions {
		if c.state() == "gone" {
			s.Errorf("%s was killed", what)
		}
	}
}

func TestLostProxy(t *testing.T)      { lostProxy(t, mysql.MariaDB) }
func TestMySQLLostProxy(t *testing.T) { lostProxy(t, mysql.MySQL) }

func lostProxy(t *testing.T, flavor mysql.Flavor) {
	s := newSite(t, flavor)
	update := func(row int) string { return fmt.Sprint("UPDATE t SET n = n + 1 WHERE id = ", row) }
	queue := func(host, row int) *session { return s.proxy(host, "BEGIN").waits(update(row), "updating") }
	blocked, later, spared := map[string]*session{}, map[string]*session{}, map[string]*session{}

	s.proxy(lost, "BEGIN", update(1))
	for range 30 {
		queue(lost, 1)
	}
	blocked["a row behind 31 lost sessions"] = queue(alive, 1)
	forgotten := s.proxy(rebooted, "BEGIN", update(2))
	s.proxy(lost, "BEGIN", "SELECT * FROM report")
	s.proxy(lost).waits("/* report */ SELECT SLEEP(600) FROM report", "user sleep")
	blocked["a metadata lock"] = s.connect(net.Dialer{}, alive).waits("LOCK TABLES report WRITE", "metadata lock")

	later["a holder of GET_LOCK"] = s.proxy(lost, "DO GET_LOCK('job', 0)")
	s.proxy(alive).waits("DO GET_LOCK('job', 600)", "user lock")
	later["a holder with only lost waiters"] = s.proxy(lost, "BEGIN", update(3))
	later["its waiter"] = queue(lost, 3)
	spared["a live proxy's idle holder"] = s.proxy(alive, "BEGIN", update(4))
	spared["a silent direct client at the lost address"] = s.connect(net.Dialer{KeepAlive: -1}, lost, "BEGIN", update(5))
	prepared := s.proxy(lost, "XA START 'x'", update(6), "XA END 'x'", "XA PREPARE 'x'")

	// This write gets its row when the holder is killed, and then waits for an acknowledgement.
	s.ok(s.root.Exec(s.ctx, s.root.SQL("SET GLOBAL rpl_semi_sync_master_enabled=1")))
	s.proxy(lost, "BEGIN", update(7))
	commits := s.proxy(lost).waits(update(7), "updating")
	spared["a commit"] = commits
	for row := 4; row <= 6; row++ {
		queue(alive, row)
	}
	s.proxy(alive).waits("SELECT * FROM t WHERE id >= 7 FOR UPDATE", s.root.Pick("sending data", "executing"))

	cut := time.Now()
	s.ok(mysql.EndOrphans(s.ctx, s.agent))
	s.ok(s.network.Set(netns.Isolate(hosts, rebooted, netns.WithDriver)))
	s.ok(forgotten.socket.(*net.TCPConn).SetLinger(0))
	s.ok(forgotten.socket.Close())
	s.ok(s.network.Set(netns.Isolate(hosts, lost, netns.WithDriver)))
	s.ok(mysql.EndOrphans(s.ctx, s.agent))
	blocked["a row of a rebooted host"] = queue(rebooted, 2)
	for what, c := range blocked {
		s.until(what, cut, func() bool { return len(c.result) > 0 })
		s.ok(<-c.result)
	}
	if flavor == mysql.MariaDB { // MySQL detaches it in XA PREPARE
		s.until("the session of an XA transaction", cut, func() bool { return prepared.state() == "gone" })
	}
	s.until("the commit's wait", cut, func() bool { return strings.Contains(commits.state(), "semi-sync") })
	s.ok(mysql.EndOrphans(s.ctx, s.agent))
	if time.Since(cut) < tcpalive.GiveUp {
		s.remain(later)
	}
	if !testing.Short() {
		for what, c := range later {
			s.until(what, cut, func() bool { return c.state() == "gone" })
		}
	}
	s.remain(spared)
	s.ok(s.root.Exec(s.ctx, s.root.SQL("SET GLOBAL rpl_semi_sync_master_enabled=0")))
	testkit.Await(s, "the prepared transaction", func(ctx context.Context) error { return s.root.Exec(ctx, "XA COMMIT 'x'") })
}
