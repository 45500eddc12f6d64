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
type absentFollowers struct {
	state   func() (term uint64, state raft.RaftState)
	members func() raft.Configuration
	dead    <-chan struct{}
	failing sync.Map // has the ids of the followers whose latest heartbeat failed
}

// after takes the outcome of a request. It delays the failure of any request but a heartbeat until the follower is back, so
// that raft counts an outage as one failure.
func (a *absentFollowers) after(id raft.ServerID, req *raft.AppendEntriesRequest, err error) {
	switch {
	case a == nil:
	case err == nil:
		a.failing.Delete(id)
	case isHeartbeat(req):
		a.failing.Store(id, true)
	default:
		for a.has(id) && a.replicates(id, req.Term) {
			select {
			case <-time.After(absentLook):
			case <-a.dead:
				return
			}
		}
	}
}

func (a *absentFollowers) has(id raft.ServerID) bool {
	_, absent := a.failing.Load(id)
	return absent
}

// replicates reports whether this node leads in term, and id is a member.
func (a *absentFollowers) replicates(id raft.ServerID, term uint64) bool {
	now, state := a.state()
	_, member := find(a.members(), id)
	return member && state == raft.Leader && now == term
}
