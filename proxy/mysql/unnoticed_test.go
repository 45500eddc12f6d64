package mysql

import (
	"context"
	"errors"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// TestLockHoldersAreDrained: a session keeps its ticket exactly while the server says that it holds a lock.
func TestLockHoldersAreDrained(t *testing.T) {
	a, b := servers(t)
	p := newProxy(t, a.addr)
	first, second := p.conn(t), p.conn(t)
	holders := func(want int, after string) {
		t.Helper()
		eventually(t, strconv.Itoa(want)+" holders after "+after, func() bool {
			return p.gate.InFlight() == want && len(p.gate.LockHolders(5, 0)) == want
		})
	}
	mustExec(t, first, "SELECT GET_LOCK('drained-1', 0)")
	mustExec(t, second, "SELECT GET_LOCK(CONCAT('drained-', 1), 0)")
	mustExec(t, second, "DO GET_LOCK(?, ?)", "drained-1", 0)
	holders(1, "two refusals")
	mustExec(t, first, "SELECT ?, GET_LOCK(?, 0)", 7, "drained-2")
	mustExec(t, first, "DO RELEASE_LOCK(CONCAT('drained', '-1'))")
	holders(1, "one of two releases")
	p.gate.Hold()
	mustExec(t, first, "DO GET_LOCK('drained-2', 0), RELEASE_LOCK('drained-2')") // a holder is not held
	holders(1, "one of two releases of one name")
	mustExec(t, first, "DO RELEASE_LOCK(?)", "drained-2")
	holders(0, "the last release")
	p.moveTo(t, b.addr)
	mustExec(t, second, "DO 1")
	mustExec(t, first, "DO GET_LOCK(CONCAT(RAND()), 0)")
	holders(1, "a name that cannot be learned")
	p.gate.EndLockHolders(0)
	holders(0, "the operator's choice")
	_, err := first.ExecContext(t.Context(), "DO 1")
	wantError(t, err, 1927, "GET_LOCK")
}

func TestNoReadSeesTheFence(t *testing.T) {
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	for _, read := range []string{"SELECT @@GLOBAL.read_only", "SHOW VARIABLES LIKE 'read_only'", "SET @r=@@read_only"} {
		c := p.conn(t)
		p.gate.Hold()
		mustExec(t, c, read) // without a switch, the server's answer is the truth
		p.gate.ExpectFence(true)
		mustExec(t, c, "SELECT 1")
		done := make(chan error, 1)
		go func() { _, err := c.ExecContext(context.Background(), read); done <- err }()
		eventually(t, read+" waits", func() bool { n, _ := p.gate.Held(); return n == 1 })
		p.open(t, a.addr)
		if err := <-done; err != nil {
			t.Errorf("%s: %v", read, err)
		}
	}
}

func TestFoundRowsMoves(t *testing.T) {
	a, b := servers(t)
	p := newProxy(t, a.addr)
	c := p.conn(t)
	for i, n := range []uint64{0, 1, 16, 17, 4321} {
		mustExec(t, c, state.CountingQuery(n))
		p.moveTo(t, []string{b.addr, a.addr}[i%2])
		var found uint64
		if err := c.QueryRowContext(t.Context(), "SELECT FOUND_ROWS()+?", 0).Scan(&found); err != nil || found != n {
			t.Errorf("%d rows, want %d: %v", found, n, err)
		}
	}
}

func TestStateThatIsGone(t *testing.T) {
	onlyMariaDB(t, "compound statements")
	a, b := servers(t)
	const create, drop = "CREATE TEMPORARY TABLE gone(n BIT) ENGINE=MEMORY; ", "DROP TEMPORARY TABLE IF EXISTS gone; "
	for text, stays := range map[string]string{
		"BEGIN NOT ATOMIC " + drop + create + "END":                                    "temporary tables",
		"BEGIN NOT ATOMIC PREPARE s FROM 'DO 1'; EXECUTE s; DEALLOCATE PREPARE s; END": "",
		"BEGIN NOT ATOMIC PREPARE s FROM 'DO 1'; END":                                  "PREPARE",
	} {
		p := newProxy(t, a.addr)
		c := p.conn(t)
		mustExec(t, c, text)
		p.moveTo(t, b.addr)
		if _, err := c.ExecContext(t.Context(), "DO 1"); stays != "" {
			wantError(t, err, 1927, stays)
		} else if err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOutage(t *testing.T) {
	p := newProxy(t, "127.0.0.1:1")
	g := Group{Name: "orders", Gate: p.gate, Outage: &Outage{Address: "127.0.0.1:1", Since: time.Now().Add(time.Hour), Err: errors.New("refused")}}
	if e := g.outage(); e != nil {
		t.Errorf("within the grace: %v", e)
	}
	g.Outage.Since = time.Now().Add(-outageGrace)
	if g.outage() == nil {
		t.Error("a primary that is gone looks healthy")
	}
	p.gate.ExpectFence(true)
	if g.outage() != nil {
		t.Error("clients do not wait for a switch")
	}
}

func TestWriteTimeoutFollowsTheSession(t *testing.T) {
	s := newSession(&Server{cfg: Config{WriteTimeout: time.Minute, MaxStateBytes: 1 << 10}}, &scriptConn{})
	for value, want := range map[string]time.Duration{"600": 10 * time.Minute, "1": time.Minute, "DEFAULT": time.Minute} {
		set := &frontend.Command{Complete: true}
		s.state.Recorder(&backend.Conn{}).RecordResult(&state.Statement{Cmd: set, Info: s.classify(set, []byte("SET net_write_timeout="+value))}, packet.OK{}, true)
		s.followWriteTimeout()
		if s.client.WriteTimeout != want {
			t.Errorf("%s: %v, want %v", value, s.client.WriteTimeout, want)
		}
	}
}

// TestLetThroughConnects: a request may open its second connection only during the drain.
func TestLetThroughConnects(t *testing.T) {
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	p.gate.Hold()
	c := p.conn(t) // gets no server connection at a held gate
	if _, err := p.gate.LetThrough(gate.PassSingles); err != nil {
		t.Fatal(err)
	}
	mustExec(t, c, "CREATE TABLE let_through (id INT PRIMARY KEY)")
}

// TestUnansweredQuestionSpoilsTheConnection: a pool must not get a connection on which an answer may still come.
func TestUnansweredQuestionSpoilsTheConnection(t *testing.T) {
	p := newProxy(t, "127.0.0.1:1")
	p.dir.mu.Lock()
	p.dir.groups["main"] = Group{Name: "main", Gate: p.gate, Outage: &Outage{Address: "127.0.0.1:1", Err: errors.New("silent")}}
	p.dir.mu.Unlock()
	b := &backend.Conn{}
	near, far := net.Pipe()
	b.Net = near
	far.Close()
	s := newSession(&Server{cfg: p.cfg}, &scriptConn{})
	s.user.HostGroup, s.ctl.backend = "main", b
	s.state.Recorder(b).RecordRepeatedRead(&state.Statement{Info: sqltext.InfoRead}, 0, true)
	s.state.Detach() // FOUND_ROWS() is saved, and its connection is gone
	if _, missing, _ := s.state.Restorer(b).SupplyValues(&state.Statement{Info: sqltext.Mode{}.Classify([]byte("SELECT FOUND_ROWS()"), false, nil)}); !b.Busy || missing == "" {
		t.Error("the connection is reusable after a failed count")
	}
	if e := s.pingThroughOutage(); e == nil || s.ctl.backend != nil {
		t.Errorf("a failed ping gives %v, and keeps the connection: %v", e, s.ctl.backend != nil)
	}
}
