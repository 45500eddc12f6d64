package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Proof is the result of a proof of leadership.
type Proof struct {
	// Term in which this node led after the proof was asked for.
	Term uint64
	// State with everything that was committed before the proof was asked for.
	State *fsm.State
}

// State returns the local state, which may be stale. Use it for display, or for
// proposals that the state machine checks again.
func (n *Node) State() *fsm.State { return n.applier.machine.State() }

// Linearizable returns a state with every write acknowledged before the call.
// Concurrent calls share one proof of leadership. A follower returns NotLeader.
// A proof that times out returns NotReady or Deadline.
func (n *Node) Linearizable(ctx context.Context) (*fsm.State, error) {
	if unprovenReads {
		return n.State(), nil
	}
	p, err := n.Prove(ctx)
	return p.State, err
}

// Settled is Linearizable that also resolves this node's earlier proposals of
// this term. Each is either in the state or never will be. Settled costs a log
// entry.
func (n *Node) Settled(ctx context.Context) (*fsm.State, error) {
	p, err := n.prove(ctx, true)
	return p.State, err
}

// Prove confirms that this node led after the call began. The proof's state
// holds everything committed before the call.
func (n *Node) Prove(ctx context.Context) (Proof, error) { return n.prove(ctx, false) }

func (n *Node) prove(ctx context.Context, settle bool) (Proof, error) {
	n.metrics.reads.Inc()
	if err := n.usable(); err != nil {
		return Proof{}, err
	}
	if _, leading := n.leads(); !leading {
		return Proof{}, n.notLeader()
	}
	round := n.prover.join(settle)
	select {
	case <-round.done:
		return round.proof, round.err
	case <-ctx.Done():
		return Proof{}, unproven(ctx.Err())
	case <-n.dead:
		return Proof{}, n.usable()
	}
}

func unproven(err error) error {
	if errors.Is(err, context.Canceled) {
		return api.Errorf(api.Cancelled, "cancelled before leadership was proven")
	}
	return api.Errorf(api.Deadline, "deadline exceeded before leadership was proven")
}

// Stale returns the local state and its age. The age counts from a follower's
// last contact with the leader, or from a leader's last proof. Above maxAge a
// leader renews the proof and a follower returns NotReady. A follower may have
// been hearing a deposed leader for up to one Lease.
func (n *Node) Stale(ctx context.Context, maxAge time.Duration) (*fsm.State, time.Duration, error) {
	if err := n.usable(); err != nil {
		return nil, 0, err
	}
	if maxAge <= 0 {
		return nil, 0, api.Errorf(api.BadRequest, "a stale read needs a maximum age above zero, not %v", maxAge)
	}
	if _, leading := n.leads(); leading {
		if age := n.prover.age(); age <= maxAge {
			return n.State(), age, nil
		}
		p, err := n.Prove(ctx)
		return p.State, 0, err
	}
	contact := n.raft.LastContact()
	if contact.IsZero() {
		return nil, 0, api.Errorf(api.NotReady, "this keeper has not heard a leader since it started")
	}
	state := n.State()
	age := time.Since(contact)
	if age > maxAge {
		return nil, age, api.Errorf(api.NotReady, "this keeper last heard the leader %v ago, more than %v", age.Round(time.Millisecond), maxAge)
	}
	return state, age, nil
}

// Changed returns a channel that the next change of the state or of the members
// closes. Take it before looking at the state.
func (n *Node) Changed() <-chan struct{} { return n.applier.wait() }

// WaitIndex waits until the command at index, or a later one, is applied here.
func (n *Node) WaitIndex(ctx context.Context, index uint64) error {
	for {
		changed := n.Changed()
		if n.applier.index.Load() >= index {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return api.Errorf(api.Deadline, "entry %d was not applied here in time", index)
		case <-n.dead:
			return n.usable()
		}
	}
}

// prover runs one proof at a time for all waiting readers. A reader that
// arrives during a proof waits for the next, because an earlier heartbeat
// proves nothing.
type prover struct {
	mu   sync.Mutex
	next *round
	last time.Time // when the last good proof began
	kick chan struct{}
}

type round struct {
	done   chan struct{}
	settle bool // a waiter needs a barrier entry
	proof  Proof
	err    error
}

func newProver() *prover {
	return &prover{next: &round{done: make(chan struct{})}, kick: make(chan struct{}, 1)}
}

// join returns the next round.
func (p *prover) join(settle bool) *round {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next.settle = p.next.settle || settle
	select {
	case p.kick <- struct{}{}:
	default:
	}
	return p.next
}

func (p *prover) begin() *round {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.next
	p.next = &round{done: make(chan struct{})}
	return r
}

// proven notes a good proof that began at start.
func (p *prover) proven(start time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = start
}

func (p *prover) age() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last.IsZero() {
		return time.Duration(1<<63 - 1)
	}
	return time.Since(p.last)
}

// proveLoop serves the prover until the node stops.
func (n *Node) proveLoop(ctx context.Context) {
	p := n.prover
	var pending chan error // delivers the result of a barrier entry that was not committed in time
	for {
		select {
		case <-ctx.Done():
			r := p.begin()
			r.err = n.stopped()
			close(r.done)
			return
		case <-p.kick:
		}
		start := time.Now()
		r := p.begin()
		if pending, r.proof, r.err = n.proofRound(ctx, pending, r.settle); r.err == nil {
			p.proven(start)
		}
		close(r.done)
	}
}

// proofRound proves leadership by heartbeats or by committing a barrier. A
// barrier is needed for a term's first proof, which must apply the earlier
// terms. It is also needed to settle, and when no majority answers in time. An
// overdue barrier passes to the next round, so at most one is in flight.
func (n *Node) proofRound(ctx context.Context, pending chan error, settle bool) (chan error, Proof, error) {
	timer := time.NewTimer(n.cfg.ApplyTimeout)
	defer timer.Stop()
	if pending != nil {
		select {
		case <-pending:
		case <-timer.C:
			return pending, Proof{}, api.Errorf(api.NotReady, "leadership cannot be proven: the log has not moved for %v", n.cfg.ApplyTimeout)
		case <-ctx.Done():
			return nil, Proof{}, n.stopped()
		}
	}
	term, leading := n.leads()
	if !leading {
		return nil, Proof{}, n.notLeader()
	}
	n.metrics.proofs.Inc()
	if !settle && n.tenures.barrierDone(term) {
		committed := n.raft.CommitIndex()
		if n.followed(ctx, term) && n.reaches(ctx, committed) {
			proof, err := n.proof(term)
			return nil, proof, err
		}
	}
	n.metrics.barriers.Inc()
	pending = make(chan error, 1)
	if !n.futures.Go(func() { pending <- n.barrier() }) {
		return nil, Proof{}, n.stopped()
	}
	select {
	case err := <-pending:
		if err != nil {
			return nil, Proof{}, n.proofError(err)
		}
	case <-timer.C:
		return pending, Proof{}, api.Errorf(api.NotReady, "leadership was not proven within %v", n.cfg.ApplyTimeout)
	case <-ctx.Done():
		return nil, Proof{}, n.stopped()
	}
	proof, err := n.proof(term)
	return nil, proof, err
}

// proof returns the current state if this node still leads in term.
func (n *Node) proof(term uint64) (Proof, error) {
	state := n.State()
	if err := n.usable(); err != nil {
		return Proof{}, err // a halted machine has skipped entries
	}
	if now, leading := n.leads(); !leading || now != term {
		return Proof{}, n.notLeader()
	}
	return Proof{Term: term, State: state}, nil
}

// barrier is flush after any leadership transfer has ended.
func (n *Node) barrier() error {
	n.moving.wait(n.ctx)
	return n.flush()
}

// flush commits a no-op entry and waits until all earlier entries are applied.
func (n *Node) flush() error {
	f := n.raft.Barrier(enqueueTimeout)
	endWith(f, n.raftDown)
	if err := f.Error(); err != nil {
		return err
	}
	if entry, ok := f.(raft.IndexFuture); ok {
		n.applier.passed(entry.Index())
	}
	return nil
}

// reaches waits until everything up to index is applied here, but no longer than a
// heartbeat's time.
func (n *Node) reaches(ctx context.Context, index uint64) bool {
	if n.applier.reached.Load() >= index {
		return true
	}
	timer := time.NewTimer(n.cfg.Timing.Heartbeat)
	defer timer.Stop()
	for {
		changed := n.Changed()
		if n.applier.reached.Load() >= index {
			return true
		}
		select {
		case <-changed:
		case <-timer.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// proofError is why a barrier failed; a read has no unknown outcome.
func (n *Node) proofError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost):
		return n.notLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return api.Errorf(api.NotReady, "the leader is busy: leadership was not proven")
	case errors.Is(err, raft.ErrRaftShutdown):
		return n.stopped()
	}
	return api.Errorf(api.NotReady, "leadership was not proven: %v", err)
}
