package mysql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestLogin(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	p.dir.addUser(User{Name: "mapped", Password: "", HostGroup: "main", BackendUser: testUser, BackendPassword: testPassword, MaxConnections: 1})
	p.dir.addUser(User{Name: "stranger", Password: "x", HostGroup: "main"})
	p.dir.addUser(User{Name: "lost", Password: "x", HostGroup: "nowhere"})
	tests := []struct {
		name, user, password, db string
		code                     uint16 // 0: logs in
		text                     string
	}{
		{"right", testUser, testPassword, "shop", 0, ""},
		{"no database", testUser, testPassword, "", 0, ""},
		{"wrong password", testUser, "nonsense", "", packet.CodeAccessDenied, "Access denied for user 'app'@'127.0.0.1' (using password: YES)"},
		{"no password", testUser, "", "", packet.CodeAccessDenied, "(using password: NO)"},
		{"unknown user", "nobody", "x", "", packet.CodeAccessDenied, "Access denied for user 'nobody'"},
		{"unknown user without password", "nobody", "", "", packet.CodeAccessDenied, "Access denied"},
		{"unknown database", testUser, testPassword, "no_such_db", 1049, "Unknown database 'no_such_db'"},
		{"mapped account without password", "mapped", "", "shop", 0, ""},
		{"the server does not know the user", "stranger", "x", "", packet.CodeAccessDenied, "stranger"},
		{"no such host group", "lost", "x", "shop", packet.CodeUnknownError, "host group [nowhere] is not configured"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.user == "stranger" {
				onlyMariaDB(t, "one error for every unknown user")
			}
			db := p.db(t, func(cfg *driver.Config) { cfg.User, cfg.Passwd, cfg.DBName = tt.user, tt.password, tt.db })
			defer db.Close()
			_, err := db.ExecContext(t.Context(), "SELECT 1")
			if tt.code == 0 {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			wantError(t, err, tt.code, tt.text)
		})
	}
	if p.Stats().Denied != 4 {
		t.Errorf("%d denied logins counted, want 4", p.Stats().Denied)
	}
}

// TestPlugins: clients log in with the plugin that they name if the proxy has it, otherwise with the oldest.
func TestPlugins(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	for _, tt := range []struct{ named, password string }{
		{packet.PluginCachingSHA2, testPassword}, {packet.PluginCachingSHA2, "wrong"}, {packet.PluginCachingSHA2, ""},
		{"no_such_plugin", testPassword}, {"no_such_plugin", "wrong"}, {"", testPassword},
	} {
		password := tt.password
		nc, err := net.Dial("tcp", p.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		l := link.Link{Net: nc}
		payload, _, err := l.ReadPayload(1 << 16)
		if err != nil {
			t.Fatal(err)
		}
		g, err := packet.ParseGreeting(payload)
		if err != nil || g.Caps&login.OfferedCaps != login.OfferedCaps || g.Version != defaultGreeting.Version || g.Plugin != packet.PluginNative {
			t.Fatalf("greeting %+v, %v", g, err)
		}
		r := packet.HandshakeResponse{Caps: rawCaps, User: testUser, Plugin: tt.named, Auth: make([]byte, 32), Collation: 45}
		if err := l.Write(packet.AppendPacket(nil, 1, packet.AppendHandshakeResponse(nil, r))); err != nil {
			t.Fatal(err)
		}
		login := backend.Authentication{Password: password}
		status, err := login.Run(&l)
		if want := map[bool]string{true: packet.PluginCachingSHA2, false: packet.PluginNative}[tt.named == packet.PluginCachingSHA2]; login.Plugin != want {
			t.Errorf("who names %q logs in with %s, want %s", tt.named, login.Plugin, want)
		}
		var e *packet.Error
		switch {
		case password == testPassword && (err != nil || status&packet.StatusAutocommit == 0):
			t.Errorf("after the switch: %v, status %#x", err, status)
		case password != testPassword && (!errors.As(err, &e) || e.Code != packet.CodeAccessDenied):
			t.Errorf("wrong password after the switch: %v", err)
		}
	}
}

func TestHandshakeIsBounded(t *testing.T) {
	p := newProxy(t, "", func(cfg *Config) { cfg.Handshake = 50 * time.Millisecond })
	tests := []struct {
		name string
		send []byte
	}{
		{"silent", nil},
		{"too long", append([]byte{0xff, 0xff, 0xff, 1}, make([]byte, packet.MaxLoginPacket)...)},
		{"garbage", []byte("GET / HTTP/1.1\r\n\r\n")},
		{"empty", []byte{0, 0, 0, 1}},
		{"begun", []byte{40, 0, 0, 1, 1, 2, 3}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			nc, err := net.Dial("tcp", p.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			_, _ = nc.Write(tt.send) // it may be cut off while it writes
			_ = nc.SetReadDeadline(time.Now().Add(5 * time.Second))
			if _, err := io.Copy(io.Discard, nc); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Error("the connection was left open")
			}
		})
	}
}

func TestConnectionLimits(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr, func(cfg *Config) { cfg.MaxConnections = 3 })
	p.dir.addUser(User{Name: "few", Password: "x", HostGroup: "main", MaxConnections: 1, BackendUser: testUser, BackendPassword: testPassword})
	few := func(cfg *driver.Config) { cfg.User, cfg.Passwd = "few", "x" }
	first := p.conn(t, few)
	_, err := p.db(t, few).Conn(t.Context())
	wantError(t, err, packet.CodeTooManyUserConns, "max_user_connections")
	eventually(t, "the refused one is gone", func() bool { return p.Stats().Connections == 1 })
	p.conn(t)
	p.conn(t)
	_, err = p.db(t).Conn(t.Context())
	wantError(t, err, packet.CodeConCount, "Too many connections")
	if p.Stats().Refused != 1 {
		t.Errorf("%d refused, want 1", p.Stats().Refused)
	}
	if err := first.Raw(func(c any) error { return c.(io.Closer).Close() }); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first is gone", func() bool { return p.Stats().Connections == 2 })
	p.conn(t, few)
}

// TestSilentClientsMakeRoom: those that connect and do not log in keep nobody out.
func TestSilentClientsMakeRoom(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr, func(cfg *Config) { cfg.MaxConnections, cfg.Patience = 3, 1 })
	p.conn(t)
	var silent []net.Conn
	for i := range 4 {
		nc, err := net.Dial("tcp", p.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		silent = append(silent, nc)
		eventually(t, "it is accepted", func() bool { return p.Stats().Accepted == uint64(2+i) })
	}
	p.conn(t)
	for i, nc := range silent[:3] {
		_ = nc.SetReadDeadline(time.Now().Add(5 * time.Second))
		if _, err := io.Copy(io.Discard, nc); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("client %d was left open", i)
		}
	}
	eventually(t, "three are left", func() bool { return p.Stats().Connections == 3 })
	p.conn(t)
	if _, err := p.db(t).Conn(t.Context()); err == nil {
		t.Error("a fourth logged in")
	}
	if n := p.Stats().Refused; n != 5 {
		t.Errorf("%d refused, want 5", n)
	}
}

// TestClientsComeBackAtOnce: as many as may log in do, and do not drive each other out.
func TestClientsComeBackAtOnce(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr, func(cfg *Config) { cfg.MaxConnections = 5 })
	var clients sync.WaitGroup
	var in atomic.Int32
	for range 60 {
		db := p.db(t)
		clients.Go(func() {
			var refused *driver.MySQLError
			switch _, err := db.Conn(t.Context()); {
			case err == nil:
				in.Add(1)
			case !errors.As(err, &refused) || refused.Number != packet.CodeConCount:
				t.Errorf("one was driven out: %v", err)
			}
		})
	}
	clients.Wait()
	if n := in.Load(); n != 5 {
		t.Errorf("%d are logged in, want 5", n)
	}
}

func TestKillQuery(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	p.dir.addUser(User{Name: "second", Password: "x", HostGroup: "main", BackendUser: testUser, BackendPassword: testPassword})
	victim := raw(t, p.addr, rawCaps)
	killer := p.conn(t)
	if !isProxyID(uint64(victim.id)) {
		t.Fatalf("connection id %d", victim.id)
	}
	running := func() bool {
		return a.scalar(t, "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'SELECT SLEEP(30)%'") == "1"
	}
	victim.send(packet.ComQuery, []byte("SELECT SLEEP(30), 'x' FROM seq_1_to_3")...)
	eventually(t, "the query runs", running)
	mustExec(t, killer, fmt.Sprintf("KILL QUERY %d", victim.id))
	if r := victim.result(); r.err == nil || r.err.Code != packet.CodeQueryInterrupted {
		t.Fatalf("killed query: %+v", r)
	}
	victim.must("SELECT 1")
	mustExec(t, killer, fmt.Sprintf("KILL QUERY %d", victim.id)) // idle: nothing to kill

	// Held: nothing runs on a server, so the proxy ends it.
	p.gate.Hold()
	victim.send(packet.ComQuery, []byte("CREATE TABLE never (a INT)")...)
	eventually(t, "held", func() bool { n, _ := p.gate.Held(); return n == 1 })
	_, err := p.conn(t, func(cfg *driver.Config) { cfg.User, cfg.Passwd = "second", "x" }).ExecContext(t.Context(), fmt.Sprintf("KILL QUERY %d", victim.id))
	wantError(t, err, packet.CodeNotOwner, "not owner")
	mustExec(t, killer, fmt.Sprintf("KILL QUERY %d", victim.id))
	if r := victim.result(); r.err == nil || r.err.Code != packet.CodeQueryInterrupted {
		t.Fatalf("killed while held: %+v", r)
	}
	primary, _, _ := p.gate.Current()
	if err := p.gate.Open(primary, forever); err != nil {
		t.Fatal(err)
	}
	victim.must("SELECT 1")

	_, err = killer.ExecContext(t.Context(), fmt.Sprintf("KILL %d", victim.id+1000))
	wantError(t, err, packet.CodeNoSuchThread, "Unknown thread id")
	mustExec(t, killer, fmt.Sprintf("KILL %d", victim.id))
	victim.dropped()

	other := raw(t, p.addr, rawCaps)
	other.must("BEGIN")
	kill := raw(t, p.addr, rawCaps)
	kill.send(packet.ComProcessKill, u32(other.id)...)
	kill.mustOK(packet.ParseOK(kill.packet()))
	other.dropped()
	kill.send(packet.ComProcessKill, u32(kill.id)...)
	if r := kill.result(); r.err == nil || r.err.Code != packet.CodeQueryInterrupted {
		t.Fatalf("killing itself: %+v", r)
	}
	kill.dropped()
	eventually(t, "nothing in flight", func() bool { return p.gate.InFlight() == 0 })
}

func TestCommandLineClient(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	_, portNumber, err := net.SplitHostPort(p.addr)
	if err != nil {
		t.Fatal(err)
	}
	client := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "mariadb", append([]string{"--no-defaults", "-h127.0.0.1", "-P" + portNumber,
			"--skip-ssl-verify-server-cert", // this proxy has no certificate, and clients demand one from 11.4 on
			"-u" + testUser, "-p" + testPassword, "--batch", "--skip-column-names"}, args...)...)
		cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
		return cmd
	}
	out, err := client("shop", "-e", `CREATE OR REPLACE TABLE cli (a INT, b TEXT); INSERT INTO cli VALUES (1,'grün'),(2,NULL);
		SELECT * FROM cli; USE mysql; SELECT DATABASE(); SHOW WARNINGS; SELECT 'done'`).CombinedOutput()
	if want := "1\tgrün\n2\tNULL\nmysql\ndone\n"; err != nil || string(out) != want {
		t.Errorf("%v: %q, want %q", err, out, want)
	}
	script := client("shop", "--delimiter=//", "-v", "-v")
	script.Stdin = strings.NewReader("CREATE OR REPLACE PROCEDURE cp() BEGIN SELECT 1; SELECT 2; END//\nCALL cp()//\n")
	if out, err := script.CombinedOutput(); err != nil || !strings.Contains(string(out), "1\n") || !strings.Contains(string(out), "2\n") {
		t.Errorf("script: %v: %s", err, out)
	}
	if out, err := client("no_such_db", "-e", "SELECT 1").CombinedOutput(); err == nil || !strings.Contains(string(out), "ERROR 1049 (42000): Unknown database 'no_such_db'") {
		t.Errorf("unknown database: %v: %s", err, out)
	}

	// Ctrl-C: the client opens another connection and kills the query there.
	sleeper := client("shop", "-e", "SELECT SLEEP(33)")
	var said strings.Builder
	sleeper.Stdout, sleeper.Stderr = &said, &said
	if err := sleeper.Start(); err != nil {
		t.Fatal(err)
	}
	running := func() bool {
		return a.scalar(t, "SELECT COUNT(*) FROM information_schema.processlist WHERE info = 'SELECT SLEEP(33)'") == "1"
	}
	eventually(t, "the query runs", running)
	if err := sleeper.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	_ = sleeper.Wait() // it ends with or without an error, depending on its mind
	// The server answers before it clears the statement from its list.
	eventually(t, "the query ends after Ctrl-C; the client said "+said.String(), func() bool { return !running() })
}

func TestSever(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	p.dir.addUser(User{Name: "second", Password: "x", HostGroup: "main", BackendUser: testUser, BackendPassword: testPassword})
	reader := raw(t, p.addr, rawCaps)
	reader.must("CREATE OR REPLACE TABLE severed (a INT)")
	inTx := raw(t, p.addr, rawCaps)
	inTx.must("BEGIN")
	running := raw(t, p.addr, rawCaps)
	running.send(packet.ComQuery, []byte("INSERT INTO severed SELECT SLEEP(30)")...)
	eventually(t, "the write runs", func() bool {
		return a.scalar(t, "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'INSERT INTO severed%'") == "1"
	})
	// A session gives its ticket back after its client has the answer. Until the write runs, the second ticket may be the reader's.
	eventually(t, "only the write and the transaction are in flight", func() bool { return p.Stats().InFlight == 2 })
	p.gate.Hold()
	if n := p.Sever("other"); n != 0 {
		t.Errorf("severed %d of a group that has none", n)
	}
	if n := p.Sever("main"); n != 2 {
		t.Errorf("severed %d, want 2", n)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if err := p.gate.Drain(ctx); err != nil {
		t.Error(err)
	}
	if r := running.result(); r.err == nil || r.err.Code != packet.CodeOutcomeUnknown || !strings.Contains(r.err.Message, "outcome unknown") {
		t.Errorf("the running write was told %+v", r)
	}
	running.dropped()
	inTx.dropped()
	reader.must("SELECT 1")
	a.exec(t, "SELECT 1")

	second := p.conn(t, func(cfg *driver.Config) { cfg.User, cfg.Passwd = "second", "x" })
	if n := p.CloseUser("second"); n != 1 {
		t.Errorf("closed %d sessions of a user, want 1", n)
	}
	eventually(t, "the user's session is gone", func() bool { return second.PingContext(context.Background()) != nil })
	if n := p.CloseGroup("main"); n != 1 {
		t.Errorf("closed %d sessions of the group, want 1", n)
	}
	reader.dropped()
	for _, id := range strings.Split(a.scalar(t, "SELECT IFNULL(GROUP_CONCAT(id), 0) FROM information_schema.processlist WHERE info LIKE 'INSERT INTO severed%'"), ",") {
		_, _ = a.root.Exec("KILL " + id) // the connection may have ended already
	}
}

func TestProbe(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	if err := Probe(t.Context(), a.addr, testUser, testPassword); err != nil {
		t.Error(err)
	}
	var e *packet.Error
	if err := Probe(t.Context(), a.addr, testUser, "wrong"); !errors.As(err, &e) || e.Code != packet.CodeAccessDenied {
		t.Errorf("wrong password: %v", err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close() // accepts nobody: the kernel does, and nothing is ever said
	var timeout net.Error
	if err := (Dialer{Timeout: 50 * time.Millisecond}).Probe(t.Context(), ln.Addr().String(), "u", "p"); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Errorf("silent server: %v", err)
	}
	if err := Probe(t.Context(), "127.0.0.1:1", "u", "p"); err == nil {
		t.Error("nobody listens there")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Probe(ctx, a.addr, testUser, testPassword); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
}

func TestUnreachable(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, "127.0.0.1:1", func(cfg *Config) { cfg.BackendWait = 100 * time.Millisecond })
	c := p.conn(t)
	_, err := c.ExecContext(t.Context(), "SELECT 1")
	wantError(t, err, packet.CodeCannotReach, "nothing was executed")
	_, err = c.ExecContext(t.Context(), "DELETE FROM t")
	wantError(t, err, packet.CodeCannotReach, "nothing was executed")
	if p.gate.InFlight() != 0 {
		t.Error("a statement that waits for its server is in flight")
	}
	// A primary that comes back, or is replaced, within the wait is waited for.
	p = newProxy(t, "127.0.0.1:1")
	c = p.conn(t)
	done := make(chan error, 1)
	go func() {
		_, err := c.ExecContext(context.Background(), "CREATE TABLE reached (a INT)")
		done <- err
	}()
	p.gate.Hold()
	if err := p.gate.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.open(t, a.addr)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestConfigIsValidated(t *testing.T) {
	if _, err := New(Config{}); err == nil || !strings.Contains(err.Error(), "directory") {
		t.Errorf("no directory: %v", err)
	}
	if _, err := New(Config{Directory: &directory{}, MaxDials: -1}); err == nil || !strings.Contains(err.Error(), "max dials") {
		t.Errorf("negative limit: %v", err)
	}
}
