package confirmed

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/lease"
)

// proofWait bounds the wait for the keepers. It outlasts an election.
const proofWait = 3 * time.Second

// History names a stretch of a host group's life without a rewind or a possible loss of writes. The zero value is unknown.
type History struct{ name string }

// Known reports whether the keepers promised anything. They do not if they are older, or if commits may wait for no replica.
func (h History) Known() bool { return h.name != "" }

// primaryHistory is what the keepers last said about a primary.
type primaryHistory struct {
	primary gate.Primary
	History
	alone bool // api.Confirmed.Alone of the last grant
}

// History returns the history to which a server belongs now. It is unknown unless that server is the primary. p may be nil.
func (p *Position) History(server gate.Primary) History {
	if p == nil {
		return History{}
	}
	if h := p.history.Load(); h != nil && h.primary.Same(server) {
		return h.History
	}
	return History{}
}

// Kept reports whether the server has every write that a replica has acknowledged since History returned since. It goes by
// the last grant or order.
func (p *Position) Kept(since History, server gate.Primary) bool {
	return since.Known() && p.History(server) == since
}

// Prove is Kept by the answer to a heartbeat that was sent after the call, and false without such an answer. A primary that
// restarts with a loss stays the same gate.Primary, and can open before this proxy's next heartbeat. The keepers record the
// loss before it opens, so call Prove after the server has taken a write.
func (p *Position) Prove(ctx context.Context, since History, server gate.Primary) bool {
	return p.Kept(since, server) && p.heartbeats.await(ctx) && p.Kept(since, server)
}

// Alone reports whether the last grant lets the server write alone. After Prove, a lossless failover then needs all that the
// server had before Prove.
func (p *Position) Alone(server gate.Primary) bool {
	h := p.history.Load()
	return h != nil && h.primary.Same(server) && h.alone
}

// OpenHistory takes the history from the order that opens a primary. The order may be older or newer than the last grant, so
// the history of a known primary is unknown while the two disagree.
func (p *Position) OpenHistory(primary gate.Primary, name string) {
	if h := p.history.Load(); h != nil && h.primary.Same(primary) && h.name != name {
		name = ""
	}
	p.history.Store(&primaryHistory{primary, History{name}, false})
}

// AskWith sets the function that triggers a heartbeat. Call it before any session starts. A Position without one has no keepers
// to wait for.
func (p *Position) AskWith(poke func()) { p.heartbeats = &heartbeats{poke: poke} }

// Answered says that the grant for a heartbeat of that time has been followed. It needs AskWith.
func (p *Position) Answered(sent lease.Instant) {
	h := p.heartbeats
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sent = sent
	if h.next != nil {
		close(h.next)
		h.next = nil
	}
}

// heartbeats lets sessions wait for a fresh grant.
type heartbeats struct {
	poke func()

	mu   sync.Mutex
	sent lease.Instant // of the last answered heartbeat
	next chan struct{} // closed at the next answer; nil: nobody waits
}

// await reports whether a heartbeat was sent after the call, and answered.
func (h *heartbeats) await(ctx context.Context) bool {
	if h == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	asked := lease.Now()
	h.poke()
	for {
		h.mu.Lock()
		if h.next == nil {
			h.next = make(chan struct{})
		}
		sent, next := h.sent, h.next
		h.mu.Unlock()
		if sent > asked {
			return true
		}
		select {
		case <-next:
		case <-ctx.Done():
			return false
		}
	}
}
