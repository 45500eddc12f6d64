package mysql

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestPenaltiesGrowAndAreBounded(t *testing.T) {
	var f failedLogins
	now, source := time.Now(), netip.MustParseAddr("192.0.2.1")
	var got []time.Duration
	for range 12 {
		penalty, done := f.add(source, now)
		done()
		got = append(got, penalty/time.Millisecond)
	}
	if want := []time.Duration{0, 0, 0, 0, 0, 100, 200, 400, 800, 1600, 2000, 2000}; !slices.Equal(got, want) {
		t.Errorf("penalties of %d ms, want %d", got, want)
	}
	for i := range 100 {
		if penalty, _ := f.add(source, now); (penalty > 0) != (i < maxPenalized) {
			t.Fatalf("with %d refusals waiting, the next waits %v", i, penalty)
		}
	}
	if penalty, _ := f.add(source, now.Add(forgetAfter)); penalty != 0 {
		t.Errorf("%v after a quiet minute", penalty)
	}
	for i := range 3 * maxSources {
		if penalty, _ := f.add(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), now); penalty != 0 {
			t.Fatalf("a new source waits %v", penalty)
		}
	}
	if len(f.sources) != maxSources {
		t.Errorf("%d sources are remembered", len(f.sources))
	}
}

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
	for range freeFailures {
		wrong()
		idle()
	}
	began := time.Now()
	if wrong(); time.Since(began) < firstPenalty {
		t.Errorf("the sixth refusal came after %v", time.Since(began))
	}
	idle()

	// The largest penalty, for as many clients as may wait, and one more.
	for range 10 {
		_, done := p.failed.add(netip.MustParseAddr("127.0.0.1"), time.Now())
		done()
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	for i := range 7 {
		clients.Go(wrong)
		eventually(t, "the password is checked", func() bool { return p.Stats().Denied == uint64(freeFailures+2+i) })
	}
	eventually(t, "a quarter of the slots is free", func() bool { return p.Stats().Connections <= 6 })
	if err := client.Probe(t.Context(), p.addr, testUser, testPassword); err != nil {
		t.Errorf("the correct password: %v", err)
	}
}
