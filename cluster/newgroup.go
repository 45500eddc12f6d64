package cluster

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
)

// A recovered member starts a group with a new cluster id. The keepers presumed
// lost may be alive, and Raft would mix two histories under one id. A crash may
// come between any two of the four steps:
//  1. The identity records the next cluster id.
//  2. The new group's first snapshot is completed. This commits the recovery.
//  3. The old group's entries are deleted.
//  4. The identity adopts the new id.

// memberSnapshots are the snapshots of a directory, or of a Storage.
type memberSnapshots interface {
	raft.SnapshotStore
	// newest returns the newest intact snapshot, or nil.
	newest() (*raft.SnapshotMeta, fsm.SnapshotInfo, error)
	// condemned returns the unusable snapshots, with reasons.
	condemned() map[string]error
}

// settled resolves a possibly interrupted recovery. It returns the new group's
// identity if that group's snapshot exists, and otherwise the old identity. A
// read-only caller passes nil logs.
func (id identity) settled(logs raft.LogStore, snapshots memberSnapshots) (identity, error) {
	if id.Next == "" {
		return id, nil
	}
	meta, held, err := snapshots.newest()
	if err != nil {
		return id, err
	}
	if meta != nil && held.ClusterID == id.Next {
		if logs != nil {
			if err := deleteReplaced(logs, logEnd{meta.Index, meta.Term}); err != nil {
				return id, fmt.Errorf("delete the entries of cluster %s: %w", id.ClusterID, err)
			}
		}
		id.ClusterID = id.Next
	}
	id.Next = ""
	return id, nil
}

// begin makes this member the only one of a new group, with that state.
func (o *Offline) begin(self raft.Server, r Recovery, state *fsm.State) error {
	first, err := state.RecoveredAt(r.Index, r.Term, r.ClusterID, time.Now().UnixNano())
	if err != nil {
		return err
	}
	// A saved state may come from a later term than this member has seen.
	term, err := optional(o.logs.GetUint64([]byte("CurrentTerm")))
	if err == nil && term < r.Term {
		err = o.logs.SetUint64([]byte("CurrentTerm"), r.Term)
	}
	if err != nil {
		return fmt.Errorf("raise the term: %w", err)
	}
	id := o.id
	id.Next = r.ClusterID
	if err := o.keep(id); err != nil {
		return err
	}
	self.Suffrage = raft.Voter
	_, transport := raft.NewInmemTransport(self.Address)
	sink, err := o.snapshots.Create(raft.SnapshotVersionMax, r.Index, r.Term, raft.Configuration{Servers: []raft.Server{self}}, r.Index, transport)
	if err != nil {
		return fmt.Errorf("create a snapshot: %w", err)
	}
	if err := (&snapshot{state: first, size: func(int64) {}}).Persist(sink); err != nil {
		return err
	}
	if id, err = id.settled(o.logs, o.snapshots); err != nil {
		return err
	}
	if id.ClusterID != r.ClusterID {
		return errors.New("its snapshot cannot be read back")
	}
	return o.keep(id)
}
