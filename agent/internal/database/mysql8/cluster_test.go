package mysql8

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// The tests run against three real servers from a pool. Everything under test logs in with the accounts that InitSQL makes.
// root only arranges and looks.
const (
	agentUser = "zero_agent"
	replUser  = "zero_repl"
	secret    = `pa's"s\ ; -- é`
)

var (
	long = flag.Bool("long", false, "run the tests that start servers of their own")
	pool = &testkit.Pool{Size: 3}
)

func TestMain(m *testing.M) {
	accounts, err := InitSQL(testParams())
	code := 0
	if err == nil {
		pool.Config = testkit.ServerConfig{Programs: testkit.MySQL(), Settings: testSettings}
		pool.Prepare = accounts + `SET SESSION sql_log_bin=0; SET GLOBAL super_read_only=0;
CREATE USER app IDENTIFIED BY 'app'; GRANT ALL ON app.* TO app; CREATE USER boss IDENTIFIED BY 'app'; GRANT ALL ON *.* TO boss`
		code = m.Run()
	}
	if err = errors.Join(err, pool.Close()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func testParams() core.InitParams {
	return core.InitParams{Flavor: core.MySQL, AgentUser: agentUser, AgentPassword: secret, ReplicationUser: replUser, ReplicationPassword: secret, ManageEvents: true}
}

func testSettings(id uint32, host string, port uint16) (string, error) {
	p := testParams()
	p.SemiSync, p.ServerID, p.ReportHost, p.ReportPort, p.LogBin = true, id, host, port, "bin"
	return Settings(p)
}

// node is a real server, and the Server under test that drives it.
type node struct {
	*Server
	t    *testing.T
	proc *testkit.Server
}

func newNode(t *testing.T, proc *testkit.Server) *node {
	t.Helper()
	password := func() (string, error) { return secret, nil }
	shared, err := core.New(core.Config{Address: proc.Addr(), Socket: proc.Socket(), User: agentUser, Password: password, ReplicationUser: replUser,
		ReplicationPassword: password, SemiSync: true, ManageEvents: true, StatementTimeout: 20 * time.Second}, core.Dialects{core.MySQL: Dialect{}})
	succeed(t, err)
	n := &node{Server: New(shared), t: t, proc: proc}
	t.Cleanup(func() {
		if proc.Running() { // the pool would wait a second for this
			succeed(t, n.SemiSyncSource(context.Background(), false))
		}
		_ = shared.Close() // the connections to a killed server fail to close
	})
	n.do(n.Ping(t.Context()))
	return n
}

// servers gives a primary and two replicas that acknowledge, with the empty table app.t.
func servers(t *testing.T) (a, b, c *node) {
	t.Helper()
	g := pool.Take(t)
	a, b, c = newNode(t, g.Servers[0]), newNode(t, g.Servers[1]), newNode(t, g.Servers[2])
	a.form(b, c)
	return a, b, c
}

func (n *node) form(replicas ...*node) {
	n.t.Helper()
	n.promote()
	for _, r := range replicas {
		r.follow(n.source())
	}
	n.exec("CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY, v MEDIUMBLOB)")
	n.reaches(replicas...)
}

// run runs a subtest, to which the nodes report meanwhile.
func run(t *testing.T, name string, f func(t *testing.T), nodes ...*node) {
	t.Run(name, func(sub *testing.T) {
		for _, n := range nodes {
			n.t = sub
			defer func() { n.t = t }()
		}
		f(sub)
	})
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// must returns a function that fails the test on an error, and otherwise returns the value.
func must[V any](t *testing.T) func(V, error) V {
	return func(v V, err error) V {
		t.Helper()
		succeed(t, err)
		return v
	}
}

func refused(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

// permit always holds.
type permit struct{}

func (permit) Await(context.Context) error { return nil }
func (permit) Holds() error                { return nil }

const patience = time.Duration(testkit.DefaultPatience)

func (n *node) do(err error) {
	n.t.Helper()
	succeed(n.t, err)
}

func (n *node) exec(statements ...string) {
	n.t.Helper()
	n.do(n.proc.Exec(n.t.Context(), statements...))
}

func (n *node) value(query string, args ...any) string {
	n.t.Helper()
	return must[string](n.t)(n.proc.Value(n.t.Context(), query, args...))
}

func (n *node) state() core.State {
	n.t.Helper()
	return must[core.State](n.t)(n.State(n.t.Context()))
}

// stateWithFile waits for a state that names the binary log's file. State leaves the file out if the server is slow.
func (n *node) stateWithFile() (st core.State) {
	n.t.Helper()
	testkit.Eventually(n.t, "the state names the binary log's file", func() bool { st = n.state(); return st.BinlogFile != "" })
	return st
}

func (n *node) source() core.Source {
	return core.Source{Host: "127.0.0.1", Port: uint16(n.proc.Port())}
}

func (n *node) promote() {
	n.t.Helper()
	must[core.Promoted](n.t)(n.Promote(n.t.Context(), permit{}))
}

func (n *node) follow(src core.Source) core.Following {
	n.t.Helper()
	return must[core.Following](n.t)(n.Follow(n.t.Context(), src))
}

func (n *node) stopReceiving() core.Received {
	n.t.Helper()
	return must[core.Received](n.t)(n.StopReceiving(n.t.Context()))
}

func (n *node) drain() core.Received {
	n.t.Helper()
	return must[core.Received](n.t)(n.Drain(n.t.Context(), patience))
}

func insertion(id int) string { return fmt.Sprintf("INSERT INTO app.t(id) VALUES (%d)", id) }

func (n *node) insert(ids ...int) {
	n.t.Helper()
	for _, id := range ids {
		n.exec(insertion(id))
	}
}

// has checks the ids in app.t.
func (n *node) has(want string) {
	n.t.Helper()
	if got := n.value("SELECT IFNULL(GROUP_CONCAT(id ORDER BY id), '') FROM app.t"); got != want {
		n.t.Fatalf("server %d has the rows %q, want %q", n.proc.ServerID(), got, want)
	}
}

// reaches waits until the replicas have applied all that n has logged.
func (n *node) reaches(replicas ...*node) {
	n.t.Helper()
	for _, r := range replicas {
		n.do(r.WaitPosition(n.t.Context(), n.state().GTIDBinlogPos, patience))
	}
}

// delivers waits until the replicas have received all that n has logged.
func (n *node) delivers(replicas ...*node) {
	n.t.Helper()
	for _, r := range replicas {
		testkit.Eventually(n.t, "a replica has received everything", func() bool { return r.state().Sets().Received.Covers(n.state().Sets().Logged) })
	}
}

// awaitSessions waits until that many sessions are in a state.
func (n *node) awaitSessions(count int, like string) {
	n.t.Helper()
	testkit.Eventually(n.t, fmt.Sprintf("%d sessions are in the state %q", count, like), func() bool {
		return n.value("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE ?", like) == strconv.Itoa(count)
	})
}

// dropReplicas ends the dump threads and waits until they are gone. A dump thread outlives its replica.
func (n *node) dropReplicas() {
	n.t.Helper()
	c := must[*core.Session](n.t)(n.WorkSession(n.t.Context()))
	defer c.Close()
	defer n.KeepWaking(n.t.Context(), must[core.Waking](n.t)(ackReader(n.t.Context(), c)))()
	must[int](n.t)(c.KillDumps(n.t.Context(), 0))
	n.do(n.proc.WaitAcknowledgers(n.t.Context(), 0))
}

// purge deletes everything in the binary log of a server without replicas.
func (n *node) purge() {
	n.t.Helper()
	n.exec("FLUSH BINARY LOGS")
	n.dropReplicas()
	testkit.Eventually(n.t, "the binary log is purged", func() bool { // a dump thread keeps its file
		n.exec("PURGE BINARY LOGS TO '" + n.stateWithFile().BinlogFile + "'")
		st := n.state()
		return st.GTIDPurged == st.GTIDSlavePos
	})
}

// client is a session of the account app or boss.
type client struct {
	t    *testing.T
	conn *sql.Conn
}

func (n *node) login(user string, statements ...string) client {
	n.t.Helper()
	db := must[*sql.DB](n.t)(sql.Open("mysql", user+":app@unix("+n.proc.Socket()+")/"))
	c := client{n.t, must[*sql.Conn](n.t)(db.Conn(n.t.Context()))}
	n.t.Cleanup(func() { _, _ = c.conn.Close(), db.Close() }) // the session may have been killed
	for _, statement := range statements {
		n.do(c.try(statement))
	}
	return c
}

func (c client) try(statement string) error {
	_, err := c.conn.ExecContext(c.t.Context(), statement)
	return err
}

// start runs a statement in the background, until the test ends.
func (c client) start(statement string) <-chan error {
	done := make(chan error, 1)
	go func() { done <- c.try(statement) }()
	return done
}

func finished(t *testing.T, done <-chan error) error {
	t.Helper()
	select {
	case err := <-done:
		return err
	case <-time.After(patience):
		t.Fatal("a statement still waits")
		return nil
	}
}

// link relays a replica's connections to its source, and can lose what they carry.
type link struct {
	source   core.Source
	budget   atomic.Int64 // bytes from the source that still pass
	mute     atomic.Bool  // drops what the replica sends
	refusals atomic.Int64 // connections that are still to be closed at once

	mu    sync.Mutex
	conns []net.Conn
}

func (n *node) link() *link {
	n.t.Helper()
	listener := must[net.Listener](n.t)(net.Listen("tcp", "127.0.0.1:0"))
	l := &link{source: core.Source{Host: "127.0.0.1", Port: uint16(listener.Addr().(*net.TCPAddr).Port), Known: true}}
	l.budget.Store(math.MaxInt64)
	var accepting, relaying sync.WaitGroup
	accepting.Go(func() {
		for {
			replica, err := listener.Accept()
			if err != nil {
				return
			}
			source, err := net.Dial("tcp", n.proc.Addr())
			if err != nil {
				replica.Close()
				continue
			}
			l.mu.Lock()
			l.conns = append(l.conns, replica, source)
			l.mu.Unlock()
			if l.refusals.Add(-1) >= 0 {
				l.cut()
			}
			relaying.Go(func() {
				pump(replica, source, func(n int) int { return int(max(0, min(0, l.budget.Add(-int64(n)))+int64(n))) })
			})
			relaying.Go(func() { pump(source, replica, func(n int) int { return map[bool]int{false: n}[l.mute.Load()] }) })
		}
	})
	n.t.Cleanup(func() { listener.Close(); accepting.Wait(); l.cut(); relaying.Wait() })
	return l
}

// pump copies as much of each read as passes allows.
func pump(to, from net.Conn, passes func(n int) int) {
	defer to.Close()
	for buffer := make([]byte, 1<<16); ; {
		n, err := from.Read(buffer)
		if _, failed := to.Write(buffer[:passes(n)]); err != nil || failed != nil {
			return
		}
	}
}

// cut closes the connections.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.Close()
	}
	l.conns = nil
}
