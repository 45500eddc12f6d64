package replay

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
)

// askAgain is the pause between two heartbeats while new work waits for other proxies.
const askAgain = 10 * time.Millisecond

// Peers extends a Round to all proxies of a host group. Each reports its lost transactions in its heartbeats, and the keepers
// tell the others. Otherwise the first proxy to finish would give the AUTO_INCREMENT ids of the others' transactions to new rows.
// A late report only makes a replay fail.
//
// A nil *Peers has no keepers, and never waits.
type Peers struct {
	poke    func()
	lost    atomic.Int32
	waiting atomic.Pointer[chan struct{}] // nil unless new work waits
	opened  gate.Primary
}

// AskWith sets the function that triggers a heartbeat. Call it before any other method.
func (p *Peers) AskWith(poke func()) { p.poke = poke }

// Replaying reports whether sessions of this proxy have lost transactions that are not decided yet.
func (p *Peers) Replaying() bool { return p.lost.Load() > 0 }

// Waiting reports whether new work waits for other proxies.
func (p *Peers) Waiting() bool { return p != nil && p.waiting.Load() != nil }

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

// Open takes what an order or a grant says, before it opens the gate. Calls must not overlap. Only a new primary starts a
// wait, so a proxy that keeps losing connections does not slow the others down.
func (p *Peers) Open(primary gate.Primary, othersReplay bool) {
	isNew := !p.opened.Same(primary)
	p.opened = primary
	if isNew || !othersReplay {
		p.release(p.waiting.Load())
	}
	if isNew && othersReplay {
		over := new(make(chan struct{}))
		p.waiting.Store(over)
		time.AfterFunc(headStart, func() { p.release(over) })
	}
	if p.Waiting() {
		time.AfterFunc(askAgain, p.poke)
	}
}

func (p *Peers) release(over *chan struct{}) {
	if over != nil && p.waiting.CompareAndSwap(over, nil) {
		close(*over)
	}
}

// Yield waits for the end of the other proxies' replays, of their head start, or of ctx.
func (p *Peers) Yield(ctx context.Context) {
	if p == nil {
		return
	}
	if over := p.waiting.Load(); over != nil {
		select {
		case <-*over:
		case <-ctx.Done():
		}
	}
}
