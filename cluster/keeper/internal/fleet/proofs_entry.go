package fleet

import "errors"

// A switch's entry proves leadership for heartbeats that arrived before its proposal, if it commits in the same term (R1).
// The candidate sends a heartbeat when it has caught up. The commit therefore brings its lease, without a further entry.

// errNothingProven: the entry failed, so its heartbeats wait for the next proof.
var errNothingProven = errors.New("nothing was proven")

// ByEntry takes the proof for the waiting heartbeats. Call ByEntry before proposing the entry, and proven exactly once
// afterwards. A nil error means that the entry committed in this term.
func (p *Proofs) ByEntry() (proven func(error)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.open || p.next.waiting == 0 {
		return func(error) {}
	}
	mine := p.take()
	return func(err error) {
		if err != nil {
			mine.err = errNothingProven // await tries again
		}
		close(mine.done)
	}
}

// Hurry makes the next proof urgent, because the agent of the switch's primary may be waiting.
func (p *Proofs) Hurry() {
	p.mu.Lock()
	wanted := p.open && p.next.waiting > 0
	p.urgent = p.urgent || wanted
	p.mu.Unlock()
	if wanted {
		poke(p.rush)
	}
}

// Wanted reports whether a heartbeat waits for the next proof.
func (p *Proofs) Wanted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.next.waiting > 0
}

func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
