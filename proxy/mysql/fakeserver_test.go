package mysql

import (
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// fakeServer speaks just enough of the server's side for what a real server does only now and then.
type fakeServer struct {
	addr     string
	greeting packet.Greeting
	refuse   func(n int) *packet.Error                       // of connection n, before the greeting; nil for none
	login    func(n int) []byte                              // answer to the login; nil for OK
	answer   func(n int, cmd []byte) (p []byte, hangUp bool) // answer to a command: whole packets

	mu   sync.Mutex
	n    int
	cmds []string // "connection:command"

	answered atomic.Int64 // commands whose answers were written
	wg       sync.WaitGroup
}

// start listens, and stops with the test.
func (f *fakeServer) start(t testing.TB) *fakeServer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.addr = ln.Addr().String()
	if f.greeting.Caps == 0 {
		f.greeting = packet.Greeting{Version: "8.0.36", Caps: login.OfferedCaps, Collation: 45, Status: packet.StatusAutocommit, Plugin: packet.PluginNative}
	}
	f.greeting.Salt = packet.NewSalt()
	f.wg.Go(func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			f.mu.Lock()
			f.n++
			n := f.n
			f.mu.Unlock()
			f.wg.Go(func() {
				defer nc.Close()
				f.serve(nc, n)
			})
		}
	})
	t.Cleanup(func() {
		ln.Close()
		f.wg.Wait()
	})
	return f
}

func (f *fakeServer) serve(nc net.Conn, n int) {
	l := link.Link{Net: nc}
	if f.refuse != nil {
		if e := f.refuse(n); e != nil {
			_ = l.Write(packet.AppendPacket(nil, 0, packet.AppendERR(nil, e)))
			return
		}
	}
	_ = l.Write(packet.AppendPacket(nil, 0, packet.AppendGreeting(nil, f.greeting)))
	if _, _, err := l.ReadPayload(packet.MaxLoginPacket); err != nil {
		return
	}
	reply := packet.AppendOK(nil, packet.StatusAutocommit)
	if f.login != nil {
		reply = f.login(n)
	}
	_ = l.Write(packet.AppendPacket(nil, 2, reply))
	for first := true; ; first = false {
		cmd, _, err := l.ReadPayload(1 << 20)
		if err != nil || cmd[0] == packet.ComQuit {
			return
		}
		if first && cmd[0] == packet.ComPing { // belongs to the login
			_ = l.Write(packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit)))
			continue
		}
		f.mu.Lock()
		f.cmds = append(f.cmds, string(rune('0'+n))+":"+string(cmd[1:]))
		f.mu.Unlock()
		p, hangUp := packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit)), false
		if f.answer != nil {
			p, hangUp = f.answer(n, cmd)
		}
		_ = l.Write(p)
		f.answered.Add(1)
		if hangUp {
			return
		}
	}
}

// seen returns the commands that came, and by which connection.
func (f *fakeServer) seen() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.cmds, " ")
}

// awaitSeen is for commands that the proxy sends after its client has the answer.
func (f *fakeServer) awaitSeen(t *testing.T, want string) {
	t.Helper()
	eventually(t, "the server has seen as much as "+want, func() bool { return len(f.seen()) >= len(want) })
	if got := f.seen(); got != want {
		t.Errorf("the server saw %q, want %q", got, want)
	}
}

func errPacket(code uint16) []byte {
	return packet.AppendPacket(nil, 1, packet.AppendERR(nil, &packet.Error{Code: code, State: packet.StateConnectionFailure, Message: "from the server"}))
}

// TestKilledUnderway: a server that ends a connection under a read says so in an ERR packet, which is no answer. Under
// a write it is.
func TestKilledUnderway(t *testing.T) {
	tests := []struct {
		name, query string
		code        uint16
		inTx        bool
		want        uint16 // 0: repeated
		seen        string
	}{
		{"read killed by a restart", "SELECT 1", packet.CodeConnectionKilled, false, 0, "1:SELECT 1 3:SET TRANSACTION READ ONLY 3:SELECT 1 3:ROLLBACK AND NO CHAIN NO RELEASE"},
		{"read at shutdown", "SELECT 1", packet.CodeServerShutdown, false, 0, "1:SELECT 1 2:SET TRANSACTION READ ONLY 2:SELECT 1 2:ROLLBACK AND NO CHAIN NO RELEASE"},
		{"another error", "SELECT 1", 1064, false, 1064, "1:SELECT 1"},
		{"write killed", "DELETE FROM t", packet.CodeConnectionKilled, false, packet.CodeConnectionKilled, "1:DELETE FROM t"},
		{"read killed in a transaction", "SELECT 1", packet.CodeConnectionKilled, true, packet.CodeConnectionKilled, "1:BEGIN 1:SELECT 1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := (&fakeServer{answer: func(n int, cmd []byte) ([]byte, bool) {
				switch {
				case string(cmd[1:]) == "BEGIN":
					return packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit|packet.StatusInTrans)), false
				case n == 1:
					return errPacket(tt.code), true
				}
				return packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit)), false
			}}).start(t)
			p := newProxy(t, f.addr)
			c := p.conn(t, func(cfg *driver.Config) { cfg.DBName = "" })
			if tt.inTx {
				mustExec(t, c, "BEGIN")
			}
			_, err := c.ExecContext(t.Context(), tt.query)
			if tt.want == 0 && err != nil {
				t.Fatal(err)
			}
			if tt.want != 0 {
				wantError(t, err, tt.want, "from the server")
			}
			f.awaitSeen(t, tt.seen)
			if tt.inTx {
				if _, err := c.ExecContext(t.Context(), "COMMIT"); err == nil {
					t.Error("a transaction whose connection was killed was committed")
				}
			}
		})
	}
}

// TestFullServerIsWaitedFor: too many connections, as right after a switch, is not the statement's fault.
func TestFullServerIsWaitedFor(t *testing.T) {
	f := (&fakeServer{refuse: func(n int) *packet.Error {
		if n <= 2 {
			return &packet.Error{Code: packet.CodeConCount, Message: "Too many connections"}
		}
		return nil
	}}).start(t)
	p := newProxy(t, f.addr)
	c := p.conn(t, func(cfg *driver.Config) { cfg.DBName = "" })
	mustExec(t, c, "DELETE FROM t")
	if got := f.seen(); got != "3:DELETE FROM t" {
		t.Errorf("the server saw %q", got)
	}
}

// The data that a rewind has swapped in may be taken back, so no read sees it.
func TestReadsAreHeld(t *testing.T) {
	f := (&fakeServer{}).start(t)
	p := newProxy(t, f.addr)
	c := p.conn(t, func(cfg *driver.Config) { cfg.DBName = "" })
	if err := p.gate.Configure(gateConfig(30)); err != nil {
		t.Fatal(err)
	}
	p.gate.Hold()
	p.gate.HoldReads(true)
	_, err := c.ExecContext(t.Context(), "SELECT a FROM t")
	wantError(t, err, packet.CodeReadOnly, "an in-place PITR is replacing its data")
	p.gate.HoldReads(false)
	mustExec(t, c, "SELECT b FROM t")
	if got := f.seen(); got != "1:SELECT b FROM t" {
		t.Errorf("the server saw %q", got)
	}
}

func TestUnusableServers(t *testing.T) {
	tests := []struct {
		name string
		f    *fakeServer
		want string
	}{
		{"no deprecate EOF", &fakeServer{greeting: packet.Greeting{Version: "5.5.1", Caps: login.OfferedCaps &^ packet.CapDeprecateEOF, Plugin: packet.PluginNative}}, "5.5.1 lacks capabilities"},
		{"another plugin", &fakeServer{login: func(int) []byte {
			return packet.AppendAuthSwitch(nil, packet.AuthSwitch{Plugin: "auth_gssapi_client", Salt: packet.NewSalt()})
		}}, "auth_gssapi_client; give it mysql_native_password"},
		{"old password", &fakeServer{login: func(int) []byte { return []byte{packet.HeadEOF} }}, "mysql_old_password"},
		{"switches for ever", &fakeServer{login: func(int) []byte { return []byte{packet.HeadAuthMore, 3} }}, "asks for more"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := newProxy(t, tt.f.start(t).addr)
			c := raw(t, p.addr, rawCaps)
			r := c.query("SELECT 1")
			if r.err == nil || r.err.Code != packet.CodeCannotReach || !strings.Contains(r.err.Message, tt.want) {
				t.Errorf("got %+v, want %q", r, tt.want)
			}
		})
	}
}

// MySQL asks for sha256_password for a third of the names that it does not know.
func TestUnknownAccountIsDenied(t *testing.T) {
	f := &fakeServer{login: func(int) []byte {
		return packet.AppendAuthSwitch(nil, packet.AuthSwitch{Plugin: "sha256_password", Salt: packet.NewSalt()})
	}}
	p := newProxy(t, f.start(t).addr)
	if err := tryLogin(t, p.addr, testUser, testPassword); codeOf(err) != packet.CodeAccessDenied || !strings.Contains(err.Error(), "may not have the account") {
		t.Errorf("got %v", err)
	}
}

// TestRestoreFails: a server that will not take the session's state does not get the session.
func TestRestoreFails(t *testing.T) {
	good := (&fakeServer{}).start(t)
	bad := (&fakeServer{answer: func(_ int, cmd []byte) ([]byte, bool) {
		if strings.HasPrefix(string(cmd[1:]), "SET") {
			return errPacket(1193), false
		}
		return packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit)), false
	}}).start(t)
	p := newProxy(t, good.addr)
	c := p.conn(t, func(cfg *driver.Config) { cfg.DBName = "" })
	mustExec(t, c, "SET only_here = 1")
	p.moveTo(t, bad.addr)
	_, err := c.ExecContext(t.Context(), "DELETE FROM t")
	wantError(t, err, packet.CodeConnectionKilled, "only_here")
	if got := bad.seen(); strings.Contains(got, "DELETE") {
		t.Errorf("the server saw %q", got)
	}
}

// TestPrepareAgainFails: the answer to the execution is what the new server says to the prepare.
func TestPrepareAgainFails(t *testing.T) {
	t.Parallel()
	good, bad := servers(t)
	good.exec(t, "SET sql_log_bin=0; CREATE OR REPLACE TABLE shop.only_here (n INT); SET sql_log_bin=1")
	p := newProxy(t, good.addr)
	c := raw(t, p.addr, rawCaps)
	id, _, _ := c.prepare("SELECT * FROM shop.only_here")
	if r := c.execute(id, 0); r.err != nil {
		t.Fatal(r.err)
	}
	p.moveTo(t, bad.addr)
	if r := c.execute(id, 0); r.err == nil || r.err.Code != 1146 {
		t.Errorf("executed: %+v", r)
	}
	c.must("DO 1") // the session goes on
	if n := p.gate.InFlight(); n != 0 {
		t.Errorf("%d in flight", n)
	}
}

// TestMalformedAnswers: what makes no sense ends the session, and nothing else.
func TestMalformedAnswers(t *testing.T) {
	for name, answer := range map[string][]byte{
		"empty":           {0, 0, 0, 1},
		"short OK":        packet.AppendPacket(nil, 1, []byte{packet.HeadOK, 0}),
		"huge columns":    packet.AppendPacket(nil, 1, packet.AppendLenenc(nil, 1<<40)),
		"column count +":  packet.AppendPacket(nil, 1, []byte{1, 2, 3}),
		"cut in a packet": {200, 0, 0, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := (&fakeServer{answer: func(int, []byte) ([]byte, bool) { return answer, true }}).start(t)
			p := newProxy(t, f.addr)
			c := p.conn(t, func(cfg *driver.Config) { cfg.DBName = "" })
			_, err := c.ExecContext(t.Context(), "DELETE FROM t")
			if err == nil {
				t.Fatal("it was taken for an answer")
			}
			var e *driver.MySQLError
			if errors.As(err, &e) && e.Number != packet.CodeOutcomeUnknown {
				t.Errorf("told %v", err)
			}
			if got := f.seen(); got != "1:DELETE FROM t" {
				t.Errorf("the server saw %q", got)
			}
		})
	}
}

// TestTransactionOpenedByARead: a statement that seems to only read may open a transaction, as on a server whose
// default is autocommit=0. It counts from then on, and cannot be kept when a switch has begun.
func TestTransactionOpenedByARead(t *testing.T) {
	for _, held := range []bool{false, true} {
		var p *testProxy
		f := (&fakeServer{answer: func(_ int, cmd []byte) ([]byte, bool) {
			status := packet.StatusInTrans
			if string(cmd[1:]) == "COMMIT" {
				status = 0
			}
			if held {
				p.gate.Hold()
			}
			return packet.AppendPacket(nil, 1, packet.AppendOK(nil, status)), false
		}}).start(t)
		p = newProxy(t, f.addr)
		c := raw(t, p.addr, rawCaps)
		c.must("SELECT 1")
		if held {
			c.dropped()
			continue
		}
		eventually(t, "it counts", func() bool { return p.gate.InFlight() == 1 })
		c.must("COMMIT")
		eventually(t, "it no longer counts", func() bool { return p.gate.InFlight() == 0 })
	}
}
