package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// absentLook is the pause between two checks of an absent follower.
const absentLook = 20 * time.Millisecond

// absentFollowers suspends the replication to a follower while its heartbeats fail.
//
// raft v1.7.3 doubles its pause after each failed AppendEntries, up to 10 s, and an answered heartbeat does not end the pause.
// A rebooted keeper would get no entry for that long. If another keeper stopped meanwhile, nothing could commit.
// raft also repeats a failed AppendEntries only after Timing.Commit, which is long so that idle keepers talk little.
type absentFollowers struct {
	state   func() (term uint64, state raft.RaftState)
	members func() raft.Configuration
	dead    <-chan struct{}
	failing sync.Map // has the ids of the followers whose latest heartbeat failed
}

// note takes the outcome of a heartbeat, or any success.
func (a *absentFollowers) note(id raft.ServerID, failed bool) {
	switch {
	case a == nil:
	case failed:
		a.failing.Store(id, true)
	default:
		a.failing.Delete(id)
	}
}

// await pauses after a failed request, for as long as the follower is absent. It reports whether to send the request again.
func (a *absentFollowers) await(id raft.ServerID, target raft.ServerAddress, term uint64) bool {
	for a != nil && a.replicates(id, target, term) {
		select {
		case <-time.After(absentLook):
		case <-a.dead:
			return false
		}
		if _, absent := a.failing.Load(id); !absent {
			return a.replicates(id, target, term)
		}
	}
	return false
}

// replicates reports whether this node leads in term, and id is a member at that address.
func (a *absentFollowers) replicates(id raft.ServerID, target raft.ServerAddress, term uint64) bool {
	now, state := a.state()
	server, member := find(a.members(), id)
	return member && server.Address == target && state == raft.Leader && now == term
}
