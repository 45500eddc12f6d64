package mysql

import (
	"errors"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestWrongPasswordsAreSlowed: refusals wait, leave slots free, and do not concern a correct login from the same address.
func TestWrongPasswordsAreSlowed(t *testing.T) {
	t.Parallel()
	server := (&fakeServer{answer: func(int, []byte) ([]byte, bool) {
		return packet.AppendPacket(nil, 1, []byte{0, 0, 0, 2, 0, 0, 0}), false
	}}).start(t)
	p := newProxy(t, server.addr, func(cfg *Config) { cfg.MaxConnections, cfg.Patience = 8, time.Hour })
	client := Dialer{Timeout: time.Minute}
	wrong := func() {
		if e, ok := errors.AsType[*MySQLError](client.Probe(t.Context(), p.addr, testUser, "wrong")); !ok || e.Code != packet.CodeAccessDenied {
			t.Errorf("a wrong password: %v", e)
		}
	}
	idle := func() { eventually(t, "no client is left", func() bool { return p.Stats().Connections == 0 }) }
	for range login.FreeFailures {
		wrong()
		idle()
	}
	began := time.Now()
	wrong()
	if time.Since(began) < login.FirstPenalty {
		t.Errorf("the sixth refusal came after %v", time.Since(began))
	}
	idle()

	// The largest penalty, for as many clients as may wait, and one more.
	for range 10 {
		_, done := p.failed.Add(netip.MustParseAddr("127.0.0.1"), time.Now())
		done()
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	for i := range 7 {
		clients.Go(wrong)
		eventually(t, "the password is checked", func() bool { return p.Stats().Denied == uint64(login.FreeFailures+2+i) })
	}
	eventually(t, "a quarter of the slots is free", func() bool { return p.Stats().Connections <= 6 })
	if err := client.Probe(t.Context(), p.addr, testUser, testPassword); err != nil {
		t.Errorf("the correct password: %v", err)
	}
}
