package cluster

import (
	"io"

	"github.com/hashicorp/raft"
)

// inbox feeds other keepers' requests to raft's main goroutine. It confirms
// applied entries without comparing them: they are committed, so every current
// or later leader has them (Raft paper, 5.4).
//
// raft v1.7.3 looks them up in a log that may be compacted, and restores any
// snapshot. A leader could then keep sending a snapshot older than the state.
type inbox struct {
	requests chan raft.RPC
	state    func() (term uint64, state raft.RaftState)
	applied  func() uint64     // a lower bound of the applied index
	spawn    func(func()) bool // false when the node stops
	dead     <-chan struct{}
	rivals   rivals
}

// pass forwards requests until the node stops.
func (i *inbox) pass(arriving <-chan raft.RPC) {
	for {
		select {
		case rpc := <-arriving:
			if !i.needless(rpc) {
				i.hand(rpc)
			}
		case <-i.dead:
			return
		}
	}
}

// hand gives a request to raft's main goroutine.
func (i *inbox) hand(rpc raft.RPC) {
	if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
		shorten(req, i.applied())
	}
	if req, ok := rpc.Command.(*raft.RequestPreVoteRequest); ok {
		if _, state := i.state(); state == raft.Candidate {
			i.rivals.note(req)
		}
	}
	select {
	case i.requests <- rpc:
	case <-i.dead:
		rpc.Respond(nil, raft.ErrRaftShutdown)
	}
}

// shorten drops the applied entries from req and caps its commit index at the
// last entry sent. Later local entries may not be the leader's (Raft paper,
// figure 2), yet raft v1.7.3 would commit them.
//
// Dropping requires the cap: raft accepts a fully applied request without any
// comparison.
func shorten(req *raft.AppendEntriesRequest, applied uint64) {
	count := uint64(len(req.Entries))
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+count)
	if req.PrevLogEntry == 0 || req.PrevLogEntry > applied {
		return
	}
	req.Entries = req.Entries[min(count, applied-req.PrevLogEntry):]
	req.PrevLogEntry, req.PrevLogTerm = 0, 0 // nothing to compare
}

// needless acknowledges a snapshot that holds nothing new, and reports whether
// it did.
func (i *inbox) needless(rpc raft.RPC) bool {
	req, ok := rpc.Command.(*raft.InstallSnapshotRequest)
	if !ok || req.LastLogIndex > i.applied() {
		return false
	}
	if term, _ := i.state(); req.Term != term {
		return false // raft has to know of the newer term first, or refuses an older one
	}
	answer := func() {
		_, err := io.Copy(io.Discard, rpc.Reader) // the answer must follow the data
		rpc.Respond(&raft.InstallSnapshotResponse{Term: req.Term, Success: err == nil}, err)
	}
	return i.spawn(answer)
}
