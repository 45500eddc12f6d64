package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Proofs shares one proof of leadership among all waiting heartbeats. A heartbeat that arrives during a proof waits for
// the next proof (R1).
type Proofs struct {
	mu     sync.Mutex
	next   *proof
	open   bool // a term is running
	urgent bool // the next proof must start at once
	kick   chan struct{}
	rush   chan struct{} // like kick, but urgent
}

type proof struct {
	done    chan struct{}
	err     error
	waiting int // heartbeats
}

func newProofs() *Proofs {
	return &Proofs{next: &proof{done: make(chan struct{})}, kick: make(chan struct{}, 1), rush: make(chan struct{}, 1)}
}

// await waits for a proof that starts after the call. An urgent proof starts at once.
func (p *Proofs) await(ctx context.Context, urgent bool) error {
	for {
		p.mu.Lock()
		mine, open := p.next, p.open
		mine.waiting++
		p.urgent = p.urgent || urgent
		p.mu.Unlock()
		if !open {
			return errTermOver
		}
		if urgent {
			poke(p.rush)
		} else {
			poke(p.kick)
		}
		select {
		case <-mine.done:
		case <-ctx.Done():
			return api.Errorf(api.NotReady, "leadership was not proven in time: %v", ctx.Err())
		}
		if mine.err != errNothingProven {
			return mine.err
		}
	}
}

// errTermOver answers heartbeats at the end of a term. Waiting would keep their senders from the next leader.
var errTermOver = api.Errorf(api.NoLeader, "this keeper does not lead any more")

// begins lets heartbeats wait for proofs. It is called at the start of a term.
func (p *Proofs) begins() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open = true
}

// ends fails all waiting heartbeats, and new ones until the next term.
func (p *Proofs) ends() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open, p.urgent = false, false
	p.next.err = errTermOver
	close(p.next.done)
	p.next = &proof{done: make(chan struct{})}
}

// hurried reports whether the next proof is urgent.
func (p *Proofs) hurried() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.urgent
}

// gather waits for more heartbeats, unless the proof is urgent or changed is closed.
func (p *Proofs) gather(ctx context.Context, wait time.Duration, changed <-chan struct{}) {
	if wait <= 0 || p.hurried() {
		return
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-changed:
	case <-p.rush:
	}
}

// begin takes the proof for the heartbeats that wait now.
func (p *Proofs) begin() *proof {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.take()
}

// take is begin with the lock held.
func (p *Proofs) take() *proof {
	mine := p.next
	p.urgent = false
	p.next = &proof{done: make(chan struct{})}
	return mine
}

// run asks the voters when a heartbeat waits, at most twice per heartbeat interval. Heartbeats that are
// answered together return together, so the first waits briefly for the rest. The rate is eight times higher during a
// switch, and at the start of a term, when leases are about to expire. An urgent proof never waits.
func (p *Proofs) run(ctx context.Context, store feature.Store, times Timing) {
	gap, gather := times.HeartbeatInterval/2, times.HeartbeatInterval/80
	began, last := time.Now(), time.Time{}
	for {
		select {
		case <-ctx.Done():
			p.ends()
			return
		case <-p.kick:
		case <-p.rush:
		}
		p.gather(ctx, gather, nil)
		for ctx.Err() == nil && !p.hurried() {
			apart, changed := gap, store.Changed() // a switch may begin meanwhile
			if time.Since(began) < times.Lease || switchOpen(store.State()) {
				apart = gap / 8
			}
			left := apart - time.Since(last)
			if left <= 0 {
				break
			}
			p.gather(ctx, left, changed)
			p.gather(ctx, min(apart-time.Since(last), gather), nil) // the state may change thousands of times a second
		}
		if !p.Wanted() {
			continue // a switch's entry served as the proof
		}
		last = time.Now()
		mine := p.begin()
		attempt, cancel := context.WithTimeout(ctx, times.Lease)
		_, mine.err = store.Linearizable(attempt)
		cancel()
		close(mine.done)
	}
}

// switchOpen reports whether a switch is open.
func switchOpen(state *fsm.State) bool {
	return slices.ContainsFunc(state.Groups(), func(g *fsm.HostGroup) bool { return g.OpenSwitch != "" })
}
