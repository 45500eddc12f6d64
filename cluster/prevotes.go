package cluster

import (
	"bytes"
	"cmp"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// rivals orders candidates that get their pre-votes at the same moment, as all do when the network returns. Each would vote for
// itself, and the next round would begin one to two election timeouts later.
type rivals struct {
	pause time.Duration                              // for which a candidate lets a better one go first
	own   atomic.Pointer[raft.RequestPreVoteRequest] // this node's latest
	asked atomic.Pointer[time.Time]                  // when a better candidate last asked this one
}

// note takes a pre-vote that this node was asked for as a candidate. The longer log is better, and then the lower id.
func (r *rivals) note(theirs *raft.RequestPreVoteRequest) {
	own := r.own.Load()
	if own != nil && cmp.Or(cmp.Compare(theirs.LastLogTerm, own.LastLogTerm), cmp.Compare(theirs.LastLogIndex, own.LastLogIndex), bytes.Compare(own.ID, theirs.ID)) > 0 {
		r.asked.Store(new(time.Now()))
	}
}

// yield waits while a better candidate may be winning.
func (r *rivals) yield(dead <-chan struct{}) {
	if asked := r.asked.Load(); asked != nil {
		select {
		case <-time.After(r.pause - time.Since(*asked)):
		case <-dead:
		}
	}
}

// RequestPreVote asks whether a keeper would vote for this node.
func (t raftTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) (err error) {
	in := t.heartbeats.inbox
	in.rivals.own.Store(args)
	*resp, err = repeat(t.repeater, id, func(answer *raft.RequestPreVoteResponse) error {
		return t.NetworkTransport.RequestPreVote(id, target, args, answer)
	})
	if err == nil && resp.Granted {
		in.rivals.yield(in.dead)
	}
	return err
}
