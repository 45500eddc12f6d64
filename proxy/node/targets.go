package node

import (
	"context"
	"sync"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
)

// maxWarmSources bounds the idle connections of a target. With more sources, it connects when a stream needs it.
const maxWarmSources = 4

// targetPools holds a login's connections as a target. Each listening client has its own, which carry that client's terminal id.
// The nodes' own visitors share the pools of the empty id. So do all listeners of a client that cannot name them.
type targetPools struct {
	ask   func(context.Context, tunnel.Demand) error
	named bool

	mu         sync.Mutex
	byListener map[string]*pools
	closed     bool
}

// of returns the pools for a listener's streams. After close, they are closed too.
func (t *targetPools) of(listener string) *pools {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.get(listener)
}

// get needs t.mu.
func (t *targetPools) get(listener string) *pools {
	if !t.named {
		listener = ""
	}
	p := t.byListener[listener]
	if p == nil {
		p = newPools(func(plain bool) stream.PoolOptions {
			return stream.PoolOptions{Ask: func(ctx context.Context) error { return t.ask(ctx, tunnel.Demand{Plain: plain, TerminalID: listener}) }}
		})
		t.byListener[listener] = p
		if t.closed {
			p.close()
		}
	}
	return p
}

// put hands in a connection that the client has dialled for a listener. It closes a connection that nobody has asked for.
func (t *targetPools) put(listener string, conn *stream.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.byListener[listener]; p != nil {
		p.byPlain[conn.Plain()].Put(conn)
	} else {
		conn.Close()
	}
}

// adjust keeps connections ready for the target's sources, and closes the pools of listeners that are gone.
func (t *targetPools) adjust(sources map[directory.Source]int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	warm := make(map[*stream.Pool]int)
	if len(sources) <= maxWarmSources || !t.named {
		for s := range sources {
			warm[t.get(s.Listener).byPlain[s.Plain]] = warmStreams
		}
	}
	for listener, p := range t.byListener {
		if listener != "" && sources[directory.Source{Listener: listener}]+sources[directory.Source{Listener: listener, Plain: true}] == 0 {
			delete(t.byListener, listener)
			p.close()
			continue
		}
		for _, pool := range p.byPlain {
			pool.SetWarm(warm[pool])
		}
	}
}

func (t *targetPools) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	for _, p := range t.byListener {
		p.close()
	}
}
