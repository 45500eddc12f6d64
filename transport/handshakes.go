package transport

import (
	"container/list"
	"context"
	"crypto/tls"
	"net/netip"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/newcomers"
)

const (
	// handshakesAtOnce bounds the TLS handshakes of one source. Further ones wait, so that a crowd behind one address gets in,
	// and its computing does not delay the other sources.
	handshakesAtOnce = 32
	// handshakeTurn is how long one handshake counts. A stalled client then stops holding up its neighbours.
	handshakeTurn = 250 * time.Millisecond
)

// handshakes queues a port's TLS handshakes by source. The newest goes first: in a long queue the oldest callers have given up
// and dialled again, and serving them in order would serve nobody in time.
type handshakes struct {
	mu      sync.Mutex
	sources map[netip.Addr]*turns
}

type turns struct {
	taken   int
	waiting list.List // one chan struct{} for each waiting handshake; closing it lets that handshake start
}

// do waits for the source's turn, and does the handshake.
func (h *handshakes) do(ctx context.Context, conn *tls.Conn) error {
	source := newcomers.Source(conn.RemoteAddr())
	if err := h.take(ctx, source); err != nil {
		return err
	}
	release := sync.OnceFunc(func() { h.pass(source) })
	defer release()
	defer time.AfterFunc(handshakeTurn, release).Stop()
	return conn.HandshakeContext(ctx)
}

// take waits for a turn. Unless it fails, the caller must pass the turn on.
func (h *handshakes) take(ctx context.Context, source netip.Addr) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sources == nil {
		h.sources = make(map[netip.Addr]*turns)
	}
	t := h.sources[source]
	if t == nil {
		t = new(turns)
		h.sources[source] = t
	}
	if t.taken < handshakesAtOnce {
		t.taken++
		return nil
	}
	given := make(chan struct{})
	place := t.waiting.PushBack(given)
	h.mu.Unlock()
	select {
	case <-given:
	case <-ctx.Done():
	}
	h.mu.Lock()
	select {
	case <-given:
		return nil
	default:
		t.waiting.Remove(place)
		return ctx.Err()
	}
}

func (h *handshakes) pass(source netip.Addr) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.sources[source]
	if newest := t.waiting.Back(); newest != nil {
		close(t.waiting.Remove(newest).(chan struct{}))
	} else if t.taken--; t.taken == 0 {
		delete(h.sources, source)
	}
}
