package mysql

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestShutdownIsGraceful(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	p := newProxy(t, a.addr)
	idle := raw(t, p.addr, rawCaps)
	idle.must("CREATE OR REPLACE TABLE shut (a INT)")
	busy := raw(t, p.addr, rawCaps)
	busy.must("BEGIN")
	running := raw(t, p.addr, rawCaps)
	unlock := a.lockTable(t, "awaited")
	running.send(packet.ComQuery, []byte("SELECT COUNT(*) FROM awaited")...)
	eventually(t, "the query runs", func() bool {
		return a.scalar(t, "SELECT COUNT(*) FROM information_schema.processlist WHERE info = 'SELECT COUNT(*) FROM awaited'") == "1"
	})
	done := make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	go func() { done <- p.Shutdown(ctx) }()
	eventually(t, "the shutdown has reached the query", func() bool { return p.session(running.id).ctl.stopped() == stopDrain })
	unlock()
	idle.dropped()
	if r := running.result(); r.err != nil || len(r.rows) != 1 {
		t.Errorf("a running query was cut off: %+v", r)
	}
	running.dropped()
	if _, err := net.Dial("tcp", p.addr); err == nil {
		t.Error("still accepting")
	}
	busy.must("INSERT INTO shut VALUES (1)")
	busy.must("SELECT * FROM shut")
	busy.must("COMMIT")
	busy.dropped()
	if err := <-done; err != nil {
		t.Errorf("Shutdown: %v", err)
	}
	if got := a.scalar(t, "SELECT COUNT(*) FROM shop.shut"); got != "1" {
		t.Errorf("%s rows", got)
	}

	p = newProxy(t, b.addr)
	busy = raw(t, p.addr, rawCaps)
	busy.must("BEGIN")
	p.gate.Hold()
	held := raw(t, p.addr, rawCaps)
	held.send(packet.ComQuery, []byte("CREATE TABLE never (a INT)")...)
	eventually(t, "held", func() bool { n, _ := p.gate.Held(); return n == 1 })
	ctx, expire := context.WithCancelCause(t.Context())
	defer expire(nil)
	go func() { done <- p.Shutdown(ctx) }()
	eventually(t, "only the transaction is left", func() bool { return p.Stats().Connections == 1 })
	expire(context.DeadlineExceeded)
	if err := <-done; err == nil || !strings.Contains(err.Error(), "1 sessions") || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Shutdown with a transaction that does not end: %v", err)
	}
	if r := held.result(); r.err == nil || r.err.Code != packet.CodeServerShutdown {
		t.Errorf("a held statement at shutdown: %+v", r)
	}
	busy.dropped()
	if n := p.gate.InFlight(); n != 0 {
		t.Errorf("%d in flight after Shutdown", n)
	}
}
