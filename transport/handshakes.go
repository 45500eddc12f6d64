package transport

import (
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
	handshakeTurn = 100 * time.Millisecond
)

// handshakes queues a port's TLS handshakes by source.
type handshakes struct {
	mu      sync.Mutex
	sources map[netip.Addr]*turns
}

type turns struct {
	taken chan struct{}
	users int // guarded by the mutex of handshakes
}

// do waits for the source's turn, and does the handshake.
func (h *handshakes) do(ctx context.Context, conn *tls.Conn) error {
	source := newcomers.Source(conn.RemoteAddr())
	t := h.count(source, 1)
	defer h.count(source, -1)
	select {
	case t.taken <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	release := sync.OnceFunc(func() { <-t.taken })
	defer release()
	defer time.AfterFunc(handshakeTurn, release).Stop()
	return conn.HandshakeContext(ctx)
}

// count changes the number of a source's handshakes, and returns its turns.
func (h *handshakes) count(source netip.Addr, by int) *turns {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sources == nil {
		h.sources = make(map[netip.Addr]*turns)
	}
	t := h.sources[source]
	if t == nil {
		t = &turns{taken: make(chan struct{}, handshakesAtOnce)}
		h.sources[source] = t
	}
	if t.users += by; t.users == 0 {
		delete(h.sources, source)
	}
	return t
}
