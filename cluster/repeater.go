package cluster

import (
	"time"

	"github.com/hashicorp/raft"
)

// repeater sends an unanswered heartbeat or pre-vote again over another connection. TCP doubles its pause before each
// retransmission, so a request that was sent while the network dropped packets would arrive seconds after its return.
type repeater struct {
	timing   Timing
	state    func() (term uint64, state raft.RaftState)
	dialling func(raft.ServerID) bool
	spawn    func(func()) bool // false when the node stops
}

// repeat returns the first outcome of send, which it calls again while this node stays in its term and state. Each call uses up
// one pooled connection, and the last one dials. A dial repeats itself, so none is started beside another.
func repeat[T any](r *repeater, id raft.ServerID, send func(*T) error) (answer T, err error) {
	if r == nil {
		err = send(&answer)
		return answer, err
	}
	type outcome struct {
		answer T
		err    error
	}
	outcomes := make(chan outcome, transportPool+1)
	attempt := func() {
		var o outcome
		o.err = send(&o.answer)
		outcomes <- o
	}
	term, state := r.state()
	if !r.spawn(attempt) {
		return answer, raft.ErrRaftShutdown
	}
	timer := time.NewTimer(r.timing.Heartbeat * 2 / 5)
	defer timer.Stop()
	for sent := 1; ; timer.Reset(r.timing.Heartbeat / 5) {
		select {
		case o := <-outcomes:
			return o.answer, o.err
		case <-timer.C:
		}
		termNow, stateNow := r.state()
		wanted := termNow == term && stateNow == state && sent < cap(outcomes)
		if wanted && !r.dialling(id) && r.spawn(attempt) {
			sent++
		}
	}
}
