package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestConnectionIDs: connectors read an id as a signed number, and the next is one that no session has.
func TestConnectionIDs(t *testing.T) {
	p := newProxy(t, "")
	from := func(next uint32) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.nextID = next
	}
	from(1<<32 - 2)
	for _, want := range []uint32{0x7fff_ffff, 0x7000_0000, 0x7000_0001} {
		if got := raw(t, p.addr, rawCaps).id; got != want {
			t.Errorf("connection id %#x, want %#x", got, want)
		}
	}
	from(1<<32 - 2)
	if got := raw(t, p.addr, rawCaps).id; got != 0x7000_0002 {
		t.Errorf("connection id %#x, want the first that is free", got)
	}
}

// TestKilledReadIsNotRepeated: a read is repeated when its server connection ends, unless somebody wanted it to end.
func TestKilledReadIsNotRepeated(t *testing.T) {
	killed, told := make(chan struct{}), make(chan struct{})
	f := (&fakeServer{answer: func(n int, cmd []byte) ([]byte, bool) {
		switch {
		case strings.HasPrefix(string(cmd[1:]), "KILL"):
			close(killed)
			<-told // the server's word to the victim is there before its answer to the killer
		case n == 1:
			<-killed
			return errPacket(packet.CodeConnectionKilled), true
		}
		return packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit)), false
	}}).start(t)
	p := newProxy(t, f.addr)
	login := func() *rawClient { return raw(t, p.addr, rawCaps) }
	victim := login() // its database makes it connection 1
	victim.send(packet.ComQuery, []byte("SELECT 1")...)
	eventually(t, "the read runs", func() bool { return f.seen() == "1:SELECT 1" })
	killer := login()
	killer.send(packet.ComQuery, fmt.Appendf(nil, "KILL %d", victim.id)...)
	r := victim.result()
	close(told)
	if r.err == nil || r.err.Code != packet.CodeConnectionKilled {
		t.Errorf("the victim was told %+v", r)
	}
	victim.dropped()
	if r := killer.result(); r.err != nil {
		t.Errorf("KILL: %v", r.err)
	}
	if got := f.seen(); strings.Count(got, "SELECT 1") != 1 {
		t.Errorf("the server saw %q", got)
	}
}

func TestKilledSessionGetsTheServersError(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	const kill = "KILL CONNECTION_ID()"
	want, got := raw(t, a.addr, replayCaps).query(kill).err, raw(t, newProxy(t, a.addr).addr, replayCaps).query(kill).err
	if want == nil || got == nil || *got != *want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestKilledWhileHeld(t *testing.T) {
	p := newProxy(t, (&fakeServer{}).start(t).addr)
	victim := raw(t, p.addr, rawCaps)
	p.gate.Hold()
	victim.send(packet.ComQuery, []byte("DELETE FROM t")...)
	eventually(t, "held", func() bool { n, _ := p.gate.Held(); return n == 1 })
	raw(t, p.addr, rawCaps).must(fmt.Sprintf("KILL %d", victim.id))
	if r := victim.result(); r.err == nil || r.err.Code != packet.CodeConnectionKilled || r.err.Message != "Connection was killed" {
		t.Errorf("the victim was told %+v", r)
	}
	victim.dropped()
}

// TestKillAtTheEndOfAPause: the KILL QUERY finds a wait that is over, but that the session has not yet left.
func TestKillAtTheEndOfAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, err := gate.New("main", gate.Config{})
		if err != nil {
			t.Fatal(err)
		}
		s, _, _ := fuzzSession(nil, rawCaps)
		s.group.Gate = g
		ended := make(chan error)
		go func() { ended <- s.ctl.pause(t.Context(), s.group.Gate, time.Hour) }()
		synctest.Wait()
		s.ctl.mu.Lock()
		g.Close() // any change of the gate ends the pause
		s.ctl.wait(errQueryKilled)
		s.ctl.mu.Unlock()
		if err := <-ended; !errors.Is(err, errQueryKilled) {
			t.Errorf("the pause ended with %v", err)
		}
	})
}

// TestKillOfAnIDThatMayBeTheServers: a server that has counted connections up to the proxy's ids has threads that look
// like the proxy's sessions. Neither is killed in place of the other.
func TestKillOfAnIDThatMayBeTheServers(t *testing.T) {
	f := (&fakeServer{greeting: packet.Greeting{Version: "8.0.36", ConnectionID: 0x7000_0005, Caps: login.OfferedCaps, Plugin: packet.PluginNative}}).start(t)
	p := newProxy(t, f.addr)
	victim, killer := raw(t, p.addr, rawCaps), raw(t, p.addr, rawCaps)
	r := killer.query(fmt.Sprintf("KILL %d", victim.id))
	if r.err == nil || r.err.Code != packet.CodeUnknownError || !strings.Contains(r.err.Message, "use KILL on the server itself") {
		t.Errorf("answered %+v", r)
	}
	victim.must("DO 1")
	killer.must("KILL 5") // a thread of the server's
	if got := f.seen(); got != "1:DO 1 2:KILL 5" {
		t.Errorf("the server saw %q", got)
	}
}

// TestKillElsewhere: a KILL finds its target at whichever proxy has it, with the rights of who asks.
func TestKillElsewhere(t *testing.T) {
	f := (&fakeServer{}).start(t)
	var first, second *testProxy
	first = newProxy(t, f.addr, func(cfg *Config) {
		cfg.KillElsewhere = func(ctx context.Context, user string, id uint32, query bool) (bool, error) {
			return second.KillFor(ctx, user, id, query)
		}
	})
	second = newProxy(t, f.addr)
	second.dir.addUser(User{Name: "other", Password: "x", HostGroup: "main"})
	first.dir.addUser(User{Name: "other", Password: "x", HostGroup: "main"})
	victim, killer := raw(t, second.addr, rawCaps), raw(t, first.addr, rawCaps)
	second.gate.Hold()
	victim.send(packet.ComQuery, []byte("DELETE FROM t")...)
	eventually(t, "held", func() bool { n, _ := second.gate.Held(); return n == 1 })
	stranger := first.conn(t, func(cfg *driver.Config) { cfg.User, cfg.Passwd, cfg.DBName = "other", "x", "" })
	_, err := stranger.ExecContext(t.Context(), fmt.Sprintf("KILL QUERY %d", victim.id))
	wantError(t, err, packet.CodeNotOwner, "not owner")
	killer.must(fmt.Sprintf("KILL QUERY %d", victim.id))
	if r := victim.result(); r.err == nil || r.err.Code != packet.CodeQueryInterrupted {
		t.Errorf("the victim was told %+v", r)
	}
	if r := killer.query("KILL 1879048191"); r.err != nil && r.err.Code == packet.CodeNoSuchThread {
		t.Errorf("an id of a server's thread was looked for among the proxies: %v", r.err)
	}
	if r := killer.query("KILL 1900000000"); r.err == nil || r.err.Code != packet.CodeNoSuchThread {
		t.Errorf("an id that nobody has: %+v", r)
	}
}
