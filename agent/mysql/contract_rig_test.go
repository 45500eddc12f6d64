package mysql_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	password = "contract"
	// patience bounds whatever must succeed, and brief whatever must time out.
	patience = 30 * time.Second
	brief    = 300 * time.Millisecond
)

// pools has three servers of each flavor, with the settings and accounts that zeroagent init prints.
var pools = map[mysql.Flavor]*testkit.Pool{}

// certificate is that of every server, and its own authority.
var certificate *testkit.Certificate

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "contract-tls")
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	if err == nil {
		certificate, err = testkit.NewCertificate(testkit.CertificateConfig{})
	}
	if err == nil {
		err = certificate.Write(cert, key)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for _, flavor := range []mysql.Flavor{mysql.MariaDB, mysql.MySQL} {
		if pools[flavor], err = newPool(flavor, "--ssl-cert="+cert, "--ssl-key="+key); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	code := m.Run()
	for _, pool := range pools {
		if err := pool.Close(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	_ = os.RemoveAll(dir) // only temporary files
	os.Exit(code)
}

func newPool(flavor mysql.Flavor, args ...string) (*testkit.Pool, error) {
	params := mysql.InitParams{
		Flavor: flavor, AgentUser: "zero_agent", AgentPassword: password, ReplicationUser: "zero_repl", ReplicationPassword: password, SemiSync: true,
	}
	settings := func(id uint32, host string, port uint16) (string, error) {
		p := params
		p.ServerID, p.ReportHost, p.ReportPort, p.LogBin = id, host, port, "binlog"
		return mysql.Settings(p)
	}
	if flavor == mysql.MariaDB {
		args = append(args, "--performance-schema=ON") // as in the settings, which the kit overrides
	}
	programs, err1 := testkit.ProgramsOf(string(flavor))
	accounts, err2 := mysql.InitSQL(params)
	return &testkit.Pool{Size: 3, Config: testkit.ServerConfig{Programs: programs, Settings: settings, Args: args}, Prepare: accounts}, errors.Join(err1, err2)
}

// node is a server under test. root only arranges and looks.
type node struct {
	*mysql.Server
	root *testkit.Server
}

// trio is the primary a with the acknowledging replicas b and c, and the table app.t.
type trio struct {
	*testing.T
	ctx     context.Context
	flavor  mysql.Flavor
	a, b, c node
}

func newTrio(t *testing.T, flavor mysql.Flavor) *trio {
	g := newEmptyTrio(t, flavor)
	g.ok(g.a.root.Exec(g.ctx, "CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY)"))
	g.caughtUp(g.a, g.b, g.c)
	return g
}

// newEmptyTrio has no table and no transaction.
func newEmptyTrio(t *testing.T, flavor mysql.Flavor) *trio {
	servers := pools[flavor].Take(t).Servers
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	t.Cleanup(cancel)
	g := &trio{T: t, ctx: ctx, flavor: flavor}
	g.a, g.b, g.c = g.open(servers[0]), g.open(servers[1]), g.open(servers[2])
	g.promote(g.a)
	g.follow(g.b, g.a)
	g.follow(g.c, g.a)
	return g
}

func (g *trio) open(root *testkit.Server, changes ...func(*mysql.Config)) node {
	secret := func() (string, error) { return password, nil }
	cfg := mysql.Config{
		Address: root.Addr(), Socket: root.Socket(), User: "zero_agent", Password: secret, ReplicationUser: "zero_repl", ReplicationPassword: secret,
		AdminUsers: []string{"root"}, SemiSync: true, StatementTimeout: patience,
	}
	for _, change := range changes {
		change(&cfg)
	}
	s, err := mysql.New(cfg)
	g.ok(err)
	g.Cleanup(func() { _ = s.Close() }) // fails for the connections of a killed server
	return node{s, root}
}

func (n node) source() mysql.Source {
	return mysql.Source{Host: "127.0.0.1", Port: uint16(n.root.Port())}
}

// permit is a lease that holds, or that fails with its error.
type permit struct{ err error }

func (p permit) Await(context.Context) error { return p.err }
func (p permit) Holds() error                { return p.err }

func (g *trio) ok(err error) {
	g.Helper()
	if err != nil {
		g.Fatal(err)
	}
}

// fails wants an error that matches want.
func (g *trio) fails(what string, err, want error) {
	g.Helper()
	if !errors.Is(err, want) {
		g.Fatalf("%s: %v, want %v", what, err, want)
	}
}

func (g *trio) holds(good bool, format string, args ...any) {
	g.Helper()
	if !good {
		g.Fatalf(format, args...)
	}
}

// failure drops an operation's result.
func failure[T any](_ T, err error) error { return err }

func (g *trio) state(n node) mysql.State {
	g.Helper()
	s, err := n.State(g.ctx)
	g.ok(err)
	return s
}

// until waits for a state.
func (g *trio) until(n node, what string, good func(mysql.State) bool) mysql.State {
	g.Helper()
	for end := time.Now().Add(patience); ; wait.Sleep(g.ctx, 5*time.Millisecond) {
		s := g.state(n)
		if good(s) {
			return s
		}
		g.holds(time.Now().Before(end), "%s: not within %v: %+v, %+v", what, patience, s, s.Replication)
	}
}

func (g *trio) promote(n node) mysql.Promoted {
	g.Helper()
	p, err := n.Promote(g.ctx, permit{})
	g.ok(err)
	return p
}

func (g *trio) follow(n, source node) mysql.Following {
	g.Helper()
	f, err := n.Follow(g.ctx, source.source())
	g.ok(err)
	return f
}

func (g *trio) insert(n node, id int) {
	g.Helper()
	g.ok(n.root.Exec(g.ctx, fmt.Sprintf("INSERT INTO app.t VALUES (%d)", id)))
}

// has wants the ids of a server's rows.
func (g *trio) has(n node, want string) {
	g.Helper()
	got, err := n.root.Value(g.ctx, "SELECT COALESCE(GROUP_CONCAT(id ORDER BY id), '') FROM app.t")
	g.holds(err == nil && got == want, "%s has the rows %q, want %q: %v", n.Address(), got, want, err)
}

func (g *trio) caughtUp(source node, replicas ...node) {
	g.Helper()
	position := g.state(source).GTIDBinlogPos
	for _, n := range replicas {
		g.ok(n.WaitPosition(g.ctx, position, patience))
	}
}

// received waits until a replica has received all that source has logged.
func (g *trio) received(n, source node) {
	g.Helper()
	logged := g.set(g.state(source).GTIDBinlogPos)
	g.until(n, "receiving", func(s mysql.State) bool { return s.Sets().Received.Covers(logged) })
}

func (g *trio) set(text string) gtid.Set {
	g.Helper()
	set, err := gtid.Parse(text)
	g.ok(err)
	return set
}

func (g *trio) stopReceiving(replicas ...node) {
	g.Helper()
	for _, n := range replicas {
		g.ok(failure(n.StopReceiving(g.ctx)))
	}
}

// waitingCommit starts a write on a that no replica receives. The channel gives the client's answer.
func (g *trio) waitingCommit(id int) <-chan error {
	g.Helper()
	g.stopReceiving(g.b, g.c)
	answer := make(chan error, 1)
	go func() { answer <- g.a.root.Exec(g.ctx, fmt.Sprintf("INSERT INTO app.t VALUES (%d)", id)) }()
	g.until(g.a, "a waiting commit", func(s mysql.State) bool { return s.SemiSync.WaitSessions > 0 })
	return answer
}

// unapplied leaves a row in b's relay log alone.
func (g *trio) unapplied(id int) {
	g.Helper()
	g.stopReceiving(g.c)
	g.ok(g.b.root.Exec(g.ctx, g.b.root.SQL("STOP SLAVE SQL_THREAD")))
	g.insert(g.a, id)
	g.received(g.b, g.a)
}
