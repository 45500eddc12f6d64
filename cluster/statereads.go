package cluster

import (
	"crypto/sha256"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

const (
	// restAfter is how long a reader of the whole state works between rests.
	restAfter = 500 * time.Microsecond
	// restShare is the ratio of rest to work. maxRest bounds one rest.
	restShare = 3
	maxRest   = 10 * time.Millisecond
)

// stateReads throttles reads of the whole state, for snapshots and hashes. A
// million sections keep a core busy for a second, which delays writes on a
// small machine. So one read runs at a time and rests more than it works.
type stateReads struct {
	dead <-chan struct{} // closed when the node stops, so that a read ends without further pauses
	one  sync.Mutex
}

// do calls read with the throttled state. A nil stateReads does not throttle.
func (r *stateReads) do(state *fsm.State, read func(*fsm.State)) {
	if r == nil {
		read(state)
		return
	}
	r.one.Lock()
	defer r.one.Unlock()
	read(r.resting(state))
}

func (r *stateReads) hash(state *fsm.State) (sum [sha256.Size]byte) {
	r.do(state, func(s *fsm.State) { sum = s.Hash() })
	return sum
}

// resting returns a throttled view of state for one immediate read.
func (r *stateReads) resting(state *fsm.State) *fsm.State {
	begun := time.Now()
	return state.Resting(func() {
		worked := time.Since(begun)
		if worked < restAfter {
			return
		}
		rest := time.NewTimer(min(restShare*worked, maxRest))
		defer rest.Stop()
		select {
		case <-rest.C:
		case <-r.dead:
		}
		begun = time.Now()
	})
}

// Resting returns a throttled view of state. One goroutine can read all of it
// without delaying this keeper's writes.
func (n *Node) Resting(state *fsm.State) *fsm.State { return n.reads.resting(state) }
