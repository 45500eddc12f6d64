package cluster

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxRetained is how many entries more than TrailingLogs are kept for
	// followers that are being sent a snapshot.
	maxRetained = 1 << 20
	// catchUpTime plus the transfer's duration is how long entries stay after a
	// snapshot has arrived.
	catchUpTime = 10 * time.Second
	// deletePiece bounds the entries that compaction deletes at once, because
	// appends wait meanwhile.
	deletePiece = 1024
)

// retained keeps the entries that follow a snapshot in transfer. raft would
// delete them at its next snapshot. If more than TrailingLogs entries arrived
// during each transfer, the follower would never catch up.
type retained struct {
	raft.LogStore

	mu     sync.Mutex
	floors map[raft.ServerID]floor
}

// floor is the last index that may be deleted for a follower. The snapshot's
// last entry stays, because the next AppendEntries refers to it.
type floor struct {
	index uint64
	until time.Time // zero during the transfer
}

// DeleteRange deletes a conflicting suffix completely. From a prefix it spares
// the entries that a follower needs; the next snapshot deletes those.
func (r *retained) DeleteRange(first, last uint64) error {
	end, err := r.LastIndex()
	if err != nil {
		return err
	}
	if last >= end {
		return r.LogStore.DeleteRange(first, last)
	}
	if last = r.limit(last, time.Now()); last < first {
		return nil
	}
	for last-first >= deletePiece {
		if err := r.LogStore.DeleteRange(first, first+deletePiece-1); err != nil {
			return err
		}
		first += deletePiece
	}
	return r.LogStore.DeleteRange(first, last)
}

// limit returns the last index that may be deleted.
func (r *retained) limit(last uint64, now time.Time) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	limit := last
	for id, f := range r.floors {
		switch {
		case !f.until.IsZero() && now.After(f.until):
			delete(r.floors, id)
		case f.index+maxRetained >= last:
			limit = min(limit, f.index)
		}
	}
	return limit
}

// sending records that a snapshot up to index is in transfer. Call done with
// the result.
func (r *retained) sending(id raft.ServerID, index uint64) (done func(error)) {
	start := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.floors == nil {
		r.floors = make(map[raft.ServerID]floor)
	}
	index--
	r.floors[id] = floor{index: index}
	return func(err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if err != nil {
			delete(r.floors, id)
			return
		}
		r.floors[id] = floor{index: index, until: time.Now().Add(time.Since(start) + catchUpTime)}
	}
}

// InstallSnapshot sends a snapshot and retains the later entries while the
// follower catches up.
func (t raftTransport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if !t.heartbeats.lasts(args.Term) {
		return errTermOver
	}
	done := t.retained.sending(id, args.LastLogIndex)
	err := t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
	done(err)
	return err
}
