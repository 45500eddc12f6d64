package cluster

import (
	"fmt"
	"runtime"
	"sync"

	"github.com/hashicorp/raft"
)

// maxBehind is how many bytes of commands may wait for this node's own disk.
const maxBehind = 8 << 20

// errNotStored is returned to raft after the guard has reported the cause.
var errNotStored = fmt.Errorf("%w before: entries were not stored", ErrStore)

// writeBehind lets leader and followers store entries concurrently. A write
// then takes the longer of the two times, not their sum (Raft thesis, 10.2.1).
//
// raft stores locally and then sends. So the leader's StoreLogs returns at once
// and writes in the background. raftTransport withholds a follower's answer
// until the local write is done. Every majority needs such an answer, so the
// leader cannot lose a committed entry.
//
// Followers, sole voters and entries other than commands write synchronously.
type writeBehind struct {
	raft.LogStore
	leads func() bool     // this node leads, and others vote too
	dead  <-chan struct{} // closed when the node stops; ends all waits

	mu      sync.Mutex
	entries []*raft.Log   // consecutive, not known to be stored
	bytes   int           // total size of the commands in entries
	writing bool          // a goroutine writes them
	failed  bool          // a write has failed, and no further entry will be stored
	wrote   chan struct{} // closed and replaced after each write, and after a failure
	writer  sync.WaitGroup
}

func newWriteBehind(store raft.LogStore, leads func() bool, dead <-chan struct{}) *writeBehind {
	return &writeBehind{LogStore: store, leads: leads, dead: dead, wrote: make(chan struct{})}
}

// StoreLogs returns when the entries are stored, or at once if this node leads others.
func (w *writeBehind) StoreLogs(logs []*raft.Log) error {
	if w.leads() && w.take(logs) {
		return nil
	}
	if err := w.awaitStored(); err != nil {
		return err
	}
	return w.LogStore.StoreLogs(logs)
}

// take queues entries. It returns false if they must be written synchronously.
func (w *writeBehind) take(logs []*raft.Log) bool {
	size := 0
	for _, l := range logs {
		if l.Type != raft.LogCommand {
			return false
		}
		size += len(l.Data)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failed || w.bytes+size > maxBehind {
		return false
	}
	w.entries = append(w.entries, logs...)
	w.bytes += size
	if !w.writing {
		w.writing = true
		w.writer.Go(w.write)
	}
	return true
}

// write stores the queued entries in batches. The guard ends the goroutine if
// the store fails.
func (w *writeBehind) write() {
	runtime.Gosched() // let replication go first: a sync holds its processor
	batch := w.next(0)
	defer func() {
		if len(batch) > 0 {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.failed = true
			close(w.wrote)
		}
	}()
	for len(batch) > 0 {
		if err := w.LogStore.StoreLogs(batch); err != nil {
			return
		}
		batch = w.next(len(batch))
	}
}

// next forgets entries that are stored and returns those that follow.
func (w *writeBehind) next(stored int) []*raft.Log {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range w.entries[:stored] {
		w.bytes -= len(l.Data)
	}
	w.entries = w.entries[stored:]
	if stored > 0 {
		close(w.wrote)
		w.wrote = make(chan struct{})
	}
	if len(w.entries) == 0 {
		w.entries, w.writing = nil, false
	}
	return w.entries[:len(w.entries):len(w.entries)]
}

// await waits until the entry at index is stored. It returns false if the store
// fails, the node stops, or stop (which may be nil) is closed.
func (w *writeBehind) await(index uint64, stop <-chan struct{}) bool {
	for {
		w.mu.Lock()
		stored, failed, wrote := len(w.entries) == 0 || index < w.entries[0].Index, w.failed, w.wrote
		w.mu.Unlock()
		if stored || failed {
			return stored
		}
		select {
		case <-wrote:
		case <-stop:
			return false
		case <-w.dead:
			return false
		}
	}
}

// storedHere is await for the entries that a follower has acknowledged.
func (w *writeBehind) storedHere(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, stop <-chan struct{}) bool {
	n := len(req.Entries)
	return n == 0 || !resp.Success || w.await(req.Entries[n-1].Index, stop)
}

// awaitStored waits until all entries queued so far are stored.
func (w *writeBehind) awaitStored() error {
	w.mu.Lock()
	var last uint64
	if n := len(w.entries); n > 0 {
		last = w.entries[n-1].Index
	}
	w.mu.Unlock()
	if !w.await(last, nil) {
		return errNotStored
	}
	return nil
}

// StoreLog stores one entry.
func (w *writeBehind) StoreLog(log *raft.Log) error { return w.StoreLogs([]*raft.Log{log}) }

// GetLog reads an entry. A follower waits until the entry is stored, because it
// acknowledges entries that match the leader's.
func (w *writeBehind) GetLog(index uint64, log *raft.Log) error {
	if w.pending(index, log) {
		if w.leads() {
			return nil
		}
		if err := w.awaitStored(); err != nil {
			return err
		}
	}
	return w.LogStore.GetLog(index, log)
}

func (w *writeBehind) pending(index uint64, log *raft.Log) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.entries) == 0 || index < w.entries[0].Index || index-w.entries[0].Index >= uint64(len(w.entries)) {
		return false
	}
	*log = *w.entries[index-w.entries[0].Index]
	return true
}

// LastIndex is 0 when there is no entry.
func (w *writeBehind) LastIndex() (uint64, error) {
	if err := w.awaitStored(); err != nil {
		return 0, err
	}
	return w.LogStore.LastIndex()
}

// DeleteRange deletes entries from the beginning or the end.
func (w *writeBehind) DeleteRange(first, last uint64) error {
	if !w.await(last, nil) {
		return errNotStored
	}
	return w.LogStore.DeleteRange(first, last)
}
