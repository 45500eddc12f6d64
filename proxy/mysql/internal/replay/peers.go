package replay

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// askAgain is the pause between two heartbeats while new work waits for other proxies.
const askAgain = 10 * time.Millisecond

// Peers makes the new writes of all accounts wait for the replays of all proxies of a host group. Each proxy reports its lost
// transactions in its heartbeats, and the keepers answer with a hold (api.ReplayHold).
//
// A nil *Peers has no keepers, and never waits.
type Peers struct {
	poke    func()
	lost    atomic.Int32
	waiters atomic.Int32
	current atomic.Pointer[hold] // nil unless new writes wait
	opened  gate.Primary
}

// hold is one message's word that new writes wait. It never changes.
type hold struct {
	id     string        // empty for the head start of Open
	whole  bool          // all proxies hold
	covers lease.Instant // the earliest loss after which nobody has written
	over   chan struct{} // closed when it ends, or the next replaces it
}

// AskWith sets the function that triggers a heartbeat. Call it before any other method.
func (p *Peers) AskWith(poke func()) { p.poke = poke }

// Replaying reports whether sessions of this proxy have lost transactions that are not decided yet.
func (p *Peers) Replaying() bool { return p.lost.Load() > 0 }

// Waiting reports whether new writes must wait.
func (p *Peers) Waiting() bool { return p != nil && p.current.Load() != nil }

func (p *Peers) join() {
	if p != nil && p.lost.Add(1) == 1 {
		p.poke()
	}
}

func (p *Peers) leave() {
	if p != nil && p.lost.Add(-1) == 0 {
		p.poke()
	}
}

// Follow takes the hold of an order or a grant, before that opens the gate. Calls of Follow and Open must not overlap.
func (p *Peers) Follow(told api.ReplayHold) {
	if told.ID == "" {
		if p.HoldID() != "" {
			p.release(p.current.Load())
		}
		return
	}
	isNew := told.ID != p.HoldID()
	covers := lease.Now().Add(-time.Duration(told.CoversMS) * time.Millisecond)
	left := time.Duration(min(told.LeftMS, 2*lease.Longest.Milliseconds())) * time.Millisecond
	p.begin(&hold{id: told.ID, whole: told.CoversMS > 0, covers: covers}, left)
	if isNew || p.waiters.Load() > 0 {
		time.AfterFunc(askAgain, p.poke)
	}
}

// HoldID names the keepers' hold that this proxy obeys now, or is empty.
func (p *Peers) HoldID() string {
	if h := p.current.Load(); h != nil {
		return h.id
	}
	return ""
}

// Open takes what an order or a grant says, before it opens the gate. Without a hold, as from older keepers, it gives other
// proxies' replays a head start. Only a new primary starts one, so a proxy that keeps losing connections slows nobody down.
func (p *Peers) Open(primary gate.Primary, othersReplay bool) {
	isNew := !p.opened.Same(primary)
	p.opened = primary
	if p.HoldID() != "" {
		return
	}
	if !othersReplay {
		p.release(p.current.Load())
	} else if isNew {
		p.begin(&hold{}, headStart)
	}
	if p.Waiting() {
		time.AfterFunc(askAgain, p.poke)
	}
}

func (p *Peers) begin(h *hold, length time.Duration) {
	h.over = make(chan struct{})
	if previous := p.current.Swap(h); previous != nil {
		close(previous.over)
	}
	time.AfterFunc(length, func() { p.release(h) })
}

func (p *Peers) release(h *hold) {
	if h != nil && p.current.CompareAndSwap(h, nil) {
		close(h.over)
	}
}

// covering names the hold that has kept all other clients from writing since a loss, or returns "".
func (p *Peers) covering(lost lease.Instant) string {
	if p == nil {
		return ""
	}
	if h := p.current.Load(); h != nil && h.whole && h.covers <= lost {
		return h.id
	}
	return ""
}

// Yield waits until new writes may go on, or ctx ends.
func (p *Peers) Yield(ctx context.Context) {
	if !p.Waiting() {
		return
	}
	defer p.waiters.Add(-1)
	if p.waiters.Add(1) == 1 && p.HoldID() != "" {
		p.poke() // the hold may have ended since the last heartbeat
	}
	for h := p.current.Load(); h != nil; h = p.current.Load() {
		select {
		case <-h.over:
		case <-ctx.Done():
			return
		}
	}
}
