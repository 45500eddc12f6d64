package mysql

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// breakingConn fails when the proxy sends a text.
type breakingConn struct {
	net.Conn
	at     string
	broken *atomic.Bool
}

func (c breakingConn) NetConn() net.Conn { return c.Conn }

func (c breakingConn) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(c.at)) {
		c.broken.Store(true)
		return 0, io.ErrClosedPipe
	}
	return c.Conn.Write(p)
}

// TestWriteHasATicketAfterAFailedInspection: the old primary dies while a moving session reads its state. The write that
// has caused the move must still count as in flight on the new primary, or the next switch would not wait for it.
func TestWriteHasATicketAfterAFailedInspection(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	var broken atomic.Bool
	p := newProxy(t, a.addr, func(cfg *Config) {
		cfg.Dialer.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			nc, err := new(net.Dialer).DialContext(ctx, network, address)
			return breakingConn{nc, "CAST(FOUND_ROWS()", &broken}, err
		}
	})
	c := p.patientRaw(t, rawCaps)
	c.must("SELECT SQL_CALC_FOUND_ROWS 1")
	patiently(t, "the session is idle", func() bool { idle, unread := p.resting(); return idle && unread })
	p.moveTo(t, b.addr)
	unlock := b.lockTable(t, "moved")
	const write = "INSERT moved VALUES (1)"
	c.send(packet.ComQuery, []byte(write)...)
	patiently(t, "the write runs", func() bool {
		return b.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO=?", write) == "1"
	})
	if n := p.gate.InFlight(); n != 1 || !broken.Load() {
		t.Errorf("%d writes are in flight, want 1; the inspection has failed: %v", n, broken.Load())
	}
	unlock()
	if e := c.result().err; e != nil {
		t.Error(e)
	}
}
