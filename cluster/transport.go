package cluster

import (
	"time"

	"github.com/hashicorp/raft"
)

// raftTransport wraps raft's transport. It retains entries for slow followers
// (trailing_logs.go) and holds answers until the local disk has caught up
// (writebehind.go). It also splits large requests and drops those of an old
// term (outbox.go).
type raftTransport struct {
	*raft.NetworkTransport
	retained   *retained
	behind     *writeBehind
	progress   *progress
	heartbeats *heartbeats
	absent     *absentFollowers // may be nil
	repeater   *repeater        // may be nil
}

// AppendEntries sends entries or a heartbeat. It reports success only once this
// node has stored the entries too. It trims args to the accepted entries, and
// raft continues after those.
func (t raftTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	begun, taken := time.Now(), 0
	if asking := t.progress.question(id, args); asking != nil {
		if err := t.send(id, target, asking, resp); err != nil || !resp.Success {
			return err
		}
	}
	for part := range parts(args) {
		if !t.heartbeats.mayAppend(part) {
			return errTermOver
		}
		var answer raft.AppendEntriesResponse
		send := t.send
		if taken > 0 { // the report of the progress must not wait
			send = t.NetworkTransport.AppendEntries
		}
		err := send(id, target, part, &answer)
		if taken > 0 && (err != nil || !answer.Success) {
			break // report the progress; the next request meets the failure
		}
		*resp = answer
		if err != nil || !answer.Success {
			return err
		}
		taken += len(part.Entries)
		if time.Since(begun) > transportTimeout { // let raft check whether to stop
			break
		}
	}
	args.Entries = args.Entries[:taken]
	if !t.behind.storedHere(args, resp, nil) {
		return errNotStored
	}
	t.progress.note(id, args, resp)
	return nil
}

// send makes one RPC. A failed one with a place in the log is sent again when the follower is back (absent_followers.go).
func (t raftTransport) send(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (err error) {
	if isHeartbeat(args) {
		own := *args // an attempt may outlast this call
		*resp, err = repeat(t.repeater, id, func(answer *raft.AppendEntriesResponse) error {
			return t.NetworkTransport.AppendEntries(id, target, &own, answer)
		})
		t.absent.note(id, err != nil)
		return err
	}
	for broken := 0; ; broken++ { // each failure uses up one pooled connection
		if err = t.NetworkTransport.AppendEntries(id, target, args, resp); err == nil {
			t.absent.note(id, false)
			return nil
		}
		if !t.absent.await(id, target, args.Term) || broken == transportPool || !t.heartbeats.mayAppend(args) {
			return err
		}
	}
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0
}

// AppendEntriesPipeline refuses, so that raft sends one request at a time. A pipeline would bypass the checks of AppendEntries.
// The pipelines of raft v1.7.3 also deadlock after a negative answer. Group commit already fills each request.
func (raftTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}
