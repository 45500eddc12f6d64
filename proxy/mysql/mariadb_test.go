package mysql

import (
	"context"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
)

// mariadb is a server of one test.
type mariadb struct {
	addr string
	proc *testkit.Server
	root *sql.DB // as root, past the proxy
}

const (
	testUser     = "app"
	testPassword = "app-password"
)

// serverPool lends the servers. TestMain adds their certificate.
var serverPool = &testkit.Pool{
	Size: 2,
	Config: testkit.ServerConfig{Args: []string{
		"--log-bin=binlog", "--log-slave-updates", "--gtid-strict-mode=1", "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2",
		"--innodb-buffer-pool-size=64M", "--innodb-use-native-aio=0", "--max-allowed-packet=32M", "--local-infile=1", "--max-connections=300",
		"--skip-name-resolve", "--slave-parallel-threads=2", "--character-set-server=utf8mb4", "--plugin-load-add=auth_ed25519",
	}},
	Prepare: `CREATE USER app@'%' IDENTIFIED BY 'app-password'; GRANT ALL ON *.* TO app@'%'; REVOKE READ_ONLY ADMIN ON *.* FROM app@'%';
		CREATE USER repl@'%' IDENTIFIED BY 'repl'; GRANT REPLICATION SLAVE ON *.* TO repl@'%'`,
}

// serverCA trusts the certificate of every server.
var serverCA *x509.CertPool

func TestMain(m *testing.M) {
	code, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func runTests(m *testing.M) (code int, err error) {
	dir, err := os.MkdirTemp("", "zero-tls-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, serverPool.Close(), mysqlPool.Close(), os.RemoveAll(dir)) }()
	cert, err := testkit.NewCertificate(testkit.CertificateConfig{})
	if err != nil {
		return 0, err
	}
	file := filepath.Join(dir, "server.pem")
	if err := cert.Write(file, file); err != nil {
		return 0, err
	}
	serverCA = cert.Pool()
	serverPool.Config.Args = append(serverPool.Config.Args, "--ssl-cert="+file, "--ssl-key="+file)
	mysqlPool.Config.Args = append(mysqlPool.Config.Args, "--ssl-cert="+file, "--ssl-key="+file)
	return m.Run(), nil
}

// servers returns two servers with the empty database shop. Neither replicates until told.
func servers(t *testing.T) (a, b *mariadb) {
	t.Helper()
	var pair []*mariadb
	for _, server := range poolOf(t).Take(t).Servers {
		s := &mariadb{addr: server.Addr(), proc: server, root: server.DB()}
		s.exec(t, server.Pick("SET STATEMENT sql_log_bin=0 FOR CREATE DATABASE shop", mysqlShop()))
		pair = append(pair, s)
	}
	return pair[0], pair[1]
}

// exec runs a statement on the server itself.
func (s *mariadb) exec(t *testing.T, query string, args ...any) {
	t.Helper()
	if query == "KILL USER app" && onMySQL(t) {
		s.killUser(t)
		return
	}
	for _, text := range dialect(t, query) {
		if _, err := s.root.Exec(text, args...); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	}
}

// scalar returns the first value that a query on the server itself yields.
func (s *mariadb) scalar(t *testing.T, query string, args ...any) string {
	t.Helper()
	var v sql.NullString
	if err := s.root.QueryRow(dialect(t, query)[0], args...).Scan(&v); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return v.String
}

// lockTable makes an empty table in shop. Statements on that table wait until unlock is called.
func (s *mariadb) lockTable(t *testing.T, name string) (unlock func()) {
	t.Helper()
	locker := raw(t, s.addr, rawCaps)
	locker.must("CREATE OR REPLACE TABLE " + name + " (a INT)")
	locker.must("LOCK TABLES " + name + " WRITE")
	return func() { locker.must("UNLOCK TABLES") }
}

// directory is a Directory for tests.
type directory struct {
	mu     sync.Mutex
	users  map[string]User
	groups map[string]Group
}

func (d *directory) LookupUser(name string) (User, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	u, ok := d.users[name]
	return u, ok
}

func (d *directory) LookupGroup(name string) (Group, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	g, ok := d.groups[name]
	return g, ok
}

func (d *directory) addUser(u User) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.users[u.Name] = u
}

func (d *directory) setGroup(g Group) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.groups[g.Name] = g
}

// testProxy is a Server on a port of its own, with one host group.
type testProxy struct {
	*Server
	dir  *directory
	gate *gate.Gate
	addr string
	gen  uint64
}

// newProxy starts a proxy in front of a, open, and sees to its end.
func newProxy(t testing.TB, a string, change ...func(*Config)) *testProxy {
	t.Helper()
	g, err := gate.New("main", gate.Config{})
	if err != nil {
		t.Fatal(err)
	}
	p := &testProxy{gate: g, dir: &directory{groups: map[string]Group{"main": {Name: "main", Gate: g}},
		users: map[string]User{testUser: {Name: testUser, Password: testPassword, HostGroup: "main"}}}}
	if onMySQL(t) {
		p.dir.groups["main"] = Group{Name: "main", Gate: g, Flavor: api.FlavorMySQL, User: "probe", Password: "probe"}
	}
	cfg := Config{Directory: p.dir, SweepInterval: 20 * time.Millisecond, Dialer: Dialer{Timeout: 15 * time.Second}}
	if os.Getenv("ZERO_TEST_LOG") != "" {
		cfg.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Debug})
	}
	for _, f := range change {
		f(&cfg)
	}
	if p.Server, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	if a != "" {
		p.open(t, a)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p.addr = ln.Addr().String()
	served := make(chan error, 1)
	go func() { served <- p.Serve(t.Context(), ln) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		defer cancel()
		_ = p.Shutdown(ctx) // tests that care about it have shut down before
		if err := <-served; !errors.Is(err, ErrServerClosed) {
			t.Errorf("Serve: %v", err)
		}
		if n := p.gate.InFlight(); n != 0 {
			t.Errorf("%d tickets were never released", n)
		}
		if st := p.Stats(); st.Connections != 0 || st.Backends != 0 || st.InFlight != 0 || st.Held != 0 || st.Panics != 0 {
			t.Errorf("after the end: %+v", st)
		}
	})
	return p
}

// open makes addr the primary, of a new generation.
func (p *testProxy) open(t testing.TB, addr string) {
	t.Helper()
	p.gen++
	if err := p.gate.Open(gate.Primary{Index: int(p.gen), Address: addr, Generation: p.gen}, forever); err != nil {
		t.Fatal(err)
	}
}

// moveTo is a switch without a server's part in it: hold, drain, open.
func (p *testProxy) moveTo(t *testing.T, addr string) {
	t.Helper()
	p.gate.Hold()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := p.gate.Drain(ctx); err != nil {
		t.Fatal(err)
	}
	p.open(t, addr)
}

// db opens a pool of clients. change may alter how they connect.
func (p *testProxy) db(t *testing.T, change ...func(*driver.Config)) *sql.DB {
	t.Helper()
	cfg := driver.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName = testUser, testPassword, "tcp", p.addr, "shop"
	cfg.Logger = &driver.NopLogger{}
	for _, f := range change {
		f(cfg)
	}
	connector, err := driver.NewConnector(cfg)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	t.Cleanup(func() { db.Close() })
	return db
}

// conn opens one client connection.
func (p *testProxy) conn(t *testing.T, change ...func(*driver.Config)) *sql.Conn {
	t.Helper()
	c, err := p.db(t, change...).Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func mustExec(t *testing.T, c interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
}, query string, args ...any) (res sql.Result) {
	t.Helper()
	for _, text := range dialect(t, query) {
		var err error
		if res, err = c.ExecContext(t.Context(), text, args...); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	}
	return res
}

// one returns the first row of a query as text, columns joined by "|".
func one(t *testing.T, c interface {
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}, query string, args ...any) string {
	t.Helper()
	rows, err := c.QueryContext(t.Context(), dialect(t, query)[0], args...)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil || !rows.Next() {
		t.Fatalf("%s: no row: %v %v", query, err, rows.Err())
	}
	values := make([]sql.NullString, len(columns))
	targets := make([]any, len(columns))
	for i := range values {
		targets[i] = &values[i]
	}
	if err := rows.Scan(targets...); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	parts := make([]string, len(values))
	for i, v := range values {
		parts[i] = v.String
		if !v.Valid {
			parts[i] = "NULL"
		}
	}
	return strings.Join(parts, "|")
}

// wantError checks that err is a server's error with the given code.
func wantError(t *testing.T, err error, code uint16, text string) {
	t.Helper()
	var e *driver.MySQLError
	if !errors.As(err, &e) || e.Number != code || !strings.Contains(e.Message, text) {
		t.Fatalf("got %v, want error %d with %q", err, code, text)
	}
}

var eventually = testkit.Patience(10 * time.Second).Eventually

// gateConfig is a gate's configuration with a hold timeout in milliseconds.
func gateConfig(holdMillis int) gate.Config {
	return gate.Config{HoldTimeout: time.Duration(holdMillis) * time.Millisecond}
}

// readerPort opens the proxy's reader port until the test ends.
func (p *testProxy) readerPort(t testing.TB) (address string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = p.ServeReaders(t.Context(), ln) }) // it ends only with its listener
	t.Cleanup(func() {
		ln.Close()
		serving.Wait()
	})
	return ln.Addr().String()
}
