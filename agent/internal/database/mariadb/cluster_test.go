package mariadb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// The tests run against real servers: a, b and c, which each test takes from a pool.
// Everything under test logs in with the accounts that InitSQL makes; root is
// only for arranging and looking.
const (
	agentUser     = "zero_agent"
	agentPassword = `ag'e"nt\ ; -- é`
	replUser      = "zero_repl"
	replPassword  = `re'p"l\'; DROP DATABASE app; -- é`
	appPassword   = "app"
)

// pool lends the servers. TestMain completes it.
var pool = &testkit.Pool{Size: 3}

// dialects serves a MariaDB that names another version, too.
var dialects = core.Dialects{core.MariaDB: Dialect{}, core.MySQL: Dialect{}}

// certificates holds the servers' cert.pem and key.pem. The certificate is its own authority.
var certificates string

// node is one real server.
type node struct {
	id        int
	dir, sock string
	port      int
	proc      *testkit.Server
	group     *testkit.Group
}

func TestMain(m *testing.M) {
	code, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func runTests(m *testing.M) (code int, err error) {
	if certificates, err = os.MkdirTemp("", "zero-tls-"); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, pool.Close(), os.RemoveAll(certificates)) }()
	if err := writeCertificate(certificates); err != nil {
		return 0, err
	}
	accounts, err := InitSQL(initParams())
	if err != nil {
		return 0, err
	}
	cert, key := filepath.Join(certificates, "cert.pem"), filepath.Join(certificates, "key.pem")
	pool.Config = testkit.ServerConfig{Settings: testSettings, Args: []string{"--ssl-cert=" + cert, "--ssl-key=" + key, "--ssl-ca=" + cert}}
	pool.Prepare = accounts + `SET SESSION sql_log_bin=0;
CREATE USER app@localhost IDENTIFIED BY 'app'; CREATE USER app@'127.0.0.1' IDENTIFIED BY 'app';
GRANT ALL ON app.* TO app@localhost; GRANT ALL ON app.* TO app@'127.0.0.1';
CREATE USER boss@localhost IDENTIFIED BY 'app'; GRANT ALL ON *.* TO boss@localhost;`
	return m.Run(), nil
}

func testSettings(id uint32, host string, port uint16) (string, error) {
	p := initParams()
	p.SemiSync, p.ServerID, p.ReportHost, p.ReportPort = true, id, host, port
	settings, err := Settings(p)
	return "[mariadb]\nlog_bin = bin\n" + settings, err // the first part is as an administrator had it before
}

func newNode(g *testkit.Group, i int) *node {
	s := g.Servers[i]
	return &node{id: int(s.ServerID()), dir: s.DataDir(), sock: s.Socket(), port: s.Port(), proc: s, group: g}
}

// loneServer gives a read-only server without data or replication.
func loneServer(t *testing.T) *node {
	t.Helper()
	return newNode(pool.Take(t), 0)
}

func initParams() core.InitParams {
	return core.InitParams{AgentUser: agentUser, AgentPassword: agentPassword, ReplicationUser: replUser,
		ReplicationPassword: replPassword, ReplicationHost: "localhost", ProbeUser: "zero_probe", ProbeHost: "localhost", ProbePassword: "app"}
}

// kill ends the server as a crash would.
func (n *node) kill() { n.proc.Kill() }

// restart starts a server that was killed, with further options for this run.
func restart(t *testing.T, n *node, options ...string) {
	t.Helper()
	succeed(t, n.proc.Start(context.Background(), options...))
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n *node) address() string     { return net.JoinHostPort("127.0.0.1", strconv.Itoa(n.port)) }
func (n *node) source() core.Source { return core.Source{Host: "127.0.0.1", Port: uint16(n.port)} }

// servers gives the three servers fresh: no data, no history, a writable and
// the source of b and c, with semi-sync.
func servers(t *testing.T) (a, b, c *node) {
	t.Helper()
	g := pool.Take(t)
	a, b, c = newNode(g, 0), newNode(g, 1), newNode(g, 2)
	for _, n := range []*node{a, b, c} {
		n.exec(t, `SET GLOBAL rpl_semi_sync_slave_enabled=0; SET SESSION sql_log_bin=0;
CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY AUTO_INCREMENT, v INT)`)
	}
	a.exec(t, "SET GLOBAL read_only=0")
	b.follow(t, a)
	c.follow(t, a)
	a.exec(t, semiSyncSourceOn)
	succeed(t, a.proc.WaitAcknowledgers(t.Context(), 2))
	caughtUp(t, a, b, c)
	return a, b, c
}

// peer is another server of the same test, by its id.
func (n *node) peer(id int) *node { return newNode(n.group, id-1) }

// follow points n to src by hand.
func (n *node) follow(t *testing.T, src *node) {
	t.Helper()
	n.exec(t, fmt.Sprintf(`SET GLOBAL rpl_semi_sync_slave_enabled=1; CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=%d,
MASTER_USER='%s', MASTER_PASSWORD='%s', MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.5, MASTER_SSL=0, MASTER_USE_GTID=slave_pos; START SLAVE`,
		src.port, replUser, strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(replPassword)))
}

// awaitReplication waits until both threads run and the lag is known.
func (n *node) awaitReplication(t *testing.T) {
	t.Helper()
	s := n.server(t)
	eventually(t, "replication runs", func() bool {
		r := must[core.State](t)(s.State(t.Context())).Replication
		return r.Running() && r.SecondsBehind >= 0
	})
}

// exec runs SQL as root, in a session of its own. It returns when the connected replicas have received what it wrote.
func (n *node) exec(t *testing.T, text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	succeed(t, n.group.Exec(ctx, n.proc, text))
}

// value reads one value as root.
func (n *node) value(t *testing.T, query string, args ...any) string {
	t.Helper()
	return must[string](t)(n.proc.Value(context.Background(), query, args...))
}

func (n *node) status(t *testing.T, name string) string {
	t.Helper()
	return n.value(t, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME=?", name)
}

func (n *node) rows(t *testing.T) string { t.Helper(); return n.value(t, "SELECT COUNT(*) FROM app.t") }

// login opens a session of its own for a user over the socket.
func (n *node) login(t *testing.T, user string) *sql.Conn {
	t.Helper()
	c := mysql.NewConfig()
	c.User, c.Passwd, c.Net, c.Addr, c.DBName = user, appPassword, "unix", n.sock, "app"
	c.Logger = &mysql.NopLogger{}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	t.Cleanup(func() { db.Close() })
	conn, err := db.Conn(t.Context())
	if err != nil {
		t.Fatalf("login of %s at server %d: %v", user, n.id, err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func run(t *testing.T, c *sql.Conn, text string) {
	t.Helper()
	if _, err := c.ExecContext(t.Context(), text); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
}

// server gives what is under test, for a node.
func (n *node) server(t *testing.T, change ...func(*core.Config)) *Server {
	t.Helper()
	cfg := core.Config{
		Address: n.address(), Socket: n.sock,
		User: agentUser, Password: func() (string, error) { return agentPassword, nil },
		ReplicationUser: replUser, ReplicationPassword: func() (string, error) { return replPassword, nil },
		AdminUsers: []string{"root"}, SemiSync: true, StatementTimeout: 10 * time.Second, // the machine may be busy
	}
	for _, f := range change {
		f(&cfg)
	}
	s, err := core.New(cfg, dialects)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return New(s)
}

// patience bounds whatever must succeed.
const patience = time.Duration(testkit.DefaultPatience)

var eventually = testkit.Eventually

// patientFence has time for a slow disk.
var patientFence = core.FenceOptions{Bound: patience}

// caughtUp waits until replication to these replicas is at rest.
func caughtUp(t *testing.T, primary *node, replicas ...*node) {
	t.Helper()
	for _, r := range replicas {
		succeed(t, primary.proc.Settle(context.Background(), r.proc.Instance))
	}
}

// hasReceived waits for a replica's relay log, after a write that did not go through exec.
func hasReceived(t *testing.T, primary, replica *node) {
	t.Helper()
	succeed(t, replica.proc.WaitReceived(t.Context(), primary.proc.Instance))
}

// awaitOffset waits until a replica reports exactly its source's file and offset, and returns that report.
func awaitOffset(t *testing.T, replica *Server, source core.Binlog) (got core.Binlog) {
	t.Helper()
	eventually(t, fmt.Sprintf("the replica is at %s:%d", source.File, source.Position), func() bool {
		got = must[core.Binlog](t)(replica.Binlog(t.Context(), core.RoleSlave))
		return got.File == source.File && got.Position == source.Position
	})
	return got
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// free is a lease that never ends.
type free struct{}

func (free) Await(context.Context) error { return nil }
func (free) Holds() error                { return nil }
