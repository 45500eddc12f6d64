package bench

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// store is a store in memory whose answers take a moment.
type store struct {
	mu     sync.Mutex
	values map[string]int // length by key
	misses int
	dialed int
	open   int
	fault  func(n int) error // of the nth request
	n      int
}

func (s *store) dial(context.Context) (Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialed++
	s.open++
	return &storeConn{s}, nil
}

type storeConn struct{ *store }

func (c *storeConn) Put(key, value []byte) error {
	return c.answer(func() { c.values[string(key)] = len(value) })
}

func (c *storeConn) Get(key []byte) error {
	return c.answer(func() {
		if _, ok := c.values[string(key)]; !ok {
			c.misses++
		}
	})
}

func (c *storeConn) answer(do func()) error {
	timer := time.NewTimer(100 * time.Microsecond) // what the network would take
	<-timer.C
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n++
	if c.fault != nil {
		if err := c.fault(c.n); err != nil {
			return err
		}
	}
	do()
	return nil
}

func (c *storeConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open--
	return nil
}

func TestRun(t *testing.T) { synctest.Test(t, testRun) }

func testRun(t *testing.T) {
	s := &store{values: make(map[string]int)}
	load := &Load{Dial: s.dial, Clients: 7, Size: 33, Keys: 50, Reads: 50, Warmup: 20 * time.Millisecond, Duration: 100 * time.Millisecond}
	r, err := load.Run(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if r.Put == nil || r.Get == nil || r.Put.Count == 0 || r.Get.Count == 0 || len(r.Errors) > 0 {
		t.Fatalf("%+v", r)
	}
	if got := r.Put.Count + r.Get.Count; got > uint64(s.n) || r.Put.P50MS < 0.1 || r.Put.P50MS > r.Put.P99MS || r.Put.P99MS > r.Put.MaxMS {
		t.Errorf("%d of %d requests counted, put %+v", got, s.n, r.Put)
	}
	if s.dialed != 7 || s.open != 0 || s.misses != 0 || len(s.values) != 50 {
		t.Errorf("%d connections, %d left open, %d gets of what was not there, %d keys", s.dialed, s.open, s.misses, len(s.values))
	}
	for key, size := range s.values {
		if len(key) != KeySize || !strings.HasPrefix(key, KeyPrefix) || size != 33 {
			t.Errorf("key %q has %d bytes", key, size)
		}
	}
}

// A refusal keeps the connection, everything else costs it; both are counted by kind.
func TestErrorsAreCounted(t *testing.T) { synctest.Test(t, testErrorsAreCounted) }

func testErrorsAreCounted(t *testing.T) {
	s := &store{values: make(map[string]int)}
	s.fault = func(n int) error {
		switch {
		case n == 10:
			return &Refused{Msg: "no leader"}
		case n == 20:
			return io.ErrUnexpectedEOF
		case n == 30:
			return context.DeadlineExceeded
		}
		return nil
	}
	load := &Load{Dial: s.dial, Clients: 2, Keys: 1, Duration: 600 * time.Millisecond}
	r, err := load.Run(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if r.Errors["no leader"] != 1 || r.Errors[kindConnection] != 1 || r.Errors[kindTimeout] != 1 || len(r.Errors) != 3 {
		t.Errorf("%v", r.Errors)
	}
	if s.dialed != 4 || s.open != 0 || r.Put.Count == 0 || r.Get != nil {
		t.Errorf("%d connections were made, %d left open; %+v", s.dialed, s.open, r)
	}
}

func TestKindsAreBounded(t *testing.T) {
	var k kinds
	for i := range 100 {
		k.add(&Refused{Msg: strings.Repeat("x", i)})
	}
	if len(k.all()) != maxKinds+1 || k.total() != 100 {
		t.Errorf("%d kinds, %d errors", len(k.all()), k.total())
	}
}

func TestRunEndsWithItsContext(t *testing.T) {
	s := &store{values: make(map[string]int)}
	ctx, cancel := context.WithCancel(t.Context())
	s.fault = func(n int) error {
		if n == 100 {
			cancel()
		}
		return nil
	}
	load := &Load{Dial: s.dial, Clients: 3, Keys: 1, Duration: time.Hour}
	if _, err := load.Run(ctx, func(Progress) {}); !errors.Is(err, context.Canceled) || s.open != 0 {
		t.Errorf("%v, %d connections left open", err, s.open)
	}
}

func TestRunRefuses(t *testing.T) {
	refused := errors.New("connection refused")
	good := Load{Clients: 100, Keys: 1, Duration: time.Second, Dial: func(context.Context) (Conn, error) { return nil, refused }}
	if _, err := good.Run(t.Context(), nil); !errors.Is(err, refused) {
		t.Errorf("without a store: %v", err)
	}
	for name, change := range map[string]func(*Load){
		"no clients": func(l *Load) { l.Clients = 0 }, "too many keys": func(l *Load) { l.Keys = MaxKeys + 1 },
		"reads": func(l *Load) { l.Reads = 101 }, "size": func(l *Load) { l.Size = -1 }, "duration": func(l *Load) { l.Duration = 0 },
	} {
		bad := good
		change(&bad)
		if _, err := bad.Run(t.Context(), nil); err == nil || errors.Is(err, refused) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
