package cluster

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
)

// Machine is the state machine. ApplyAll and Restore are called by one goroutine
// at a time, State by any.
type Machine interface {
	// ApplyAll applies an entry and returns the answer to each of its commands. An
	// error means that this node must stop.
	ApplyAll(index, term uint64, entry []byte) ([]fsm.Result, error)
	// State is the immutable state after the last command.
	State() *fsm.State
	// Restore replaces the state with a snapshot's. A damaged or older snapshot
	// leaves the state unchanged.
	Restore(r io.Reader) error
}

// ErrHalted is the base of what [Node.Fatal] reports when the state machine
// cannot apply an entry.
var ErrHalted = errors.New("the state machine halted: this keeper must stop")

// outcome is what raft's future of a proposal carries back.
type outcome struct {
	results []fsm.Result // of the entry's commands
	err     error        // set if the state machine halted at this entry or an earlier one
}

// applier adapts a Machine to raft's FSM and wakes waiters. It halts at the
// first entry that the machine cannot apply.
type applier struct {
	machine  Machine
	halt     func(error)
	size     func(bytes int64)  // receives a snapshot's size
	same     *sameState         // nil offline
	history  *history           // nil offline
	notice   *commitNotice      // nil offline
	reads    *stateReads        // nil offline
	restored func(logEnd) error // called once a snapshot's state is in use; nil offline
	halted   atomic.Pointer[error]
	index    atomic.Uint64 // of the last command applied
	reached  atomic.Uint64 // all entries up to this one are applied, commands or not

	mu      sync.Mutex
	changed chan struct{} // closed and replaced by every batch; nil while nobody waits
}

var _ raft.BatchingFSM = (*applier)(nil)

// Apply is a batch of one.
func (a *applier) Apply(log *raft.Log) any { return a.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch applies committed entries in order and wakes the waiters once.
func (a *applier) ApplyBatch(logs []*raft.Log) []any {
	out := make([]any, len(logs))
	for i, l := range logs {
		if l.Type != raft.LogCommand {
			continue
		}
		out[i] = a.apply(l)
	}
	a.passed(logs[len(logs)-1].Index)
	a.notify()
	a.history.tell()
	a.notice.applied(logs[len(logs)-1])
	return out
}

func (a *applier) apply(l *raft.Log) outcome {
	if err := a.halted.Load(); err != nil {
		return outcome{err: *err}
	}
	results, err := a.machine.ApplyAll(l.Index, l.Term, l.Data)
	if err != nil {
		err = fmt.Errorf("%w: entry %d of term %d: %w", ErrHalted, l.Index, l.Term, err)
		a.halted.Store(&err)
		a.halt(err)
		return outcome{err: err}
	}
	a.index.Store(l.Index)
	a.history.add(l.Index, a.machine.State().Changes())
	if len(results) > 1 || results[0].Code == 0 {
		a.same.applied(l.Index, l.Data, a.machine.State())
	}
	return outcome{results: results}
}

// passed notes that everything up to index is applied, unless the machine halted.
func (a *applier) passed(index uint64) {
	for old := a.reached.Load(); index > old && a.halted.Load() == nil; old = a.reached.Load() {
		if a.reached.CompareAndSwap(old, index) {
			return
		}
	}
}

// Snapshot keeps the state as it is now; Persist writes it.
func (a *applier) Snapshot() (raft.FSMSnapshot, error) {
	if err := a.halted.Load(); err != nil {
		return nil, *err // raft's index is past what was applied
	}
	return &snapshot{state: a.machine.State(), size: a.size, reads: a.reads}, nil
}

// Restore replaces the state if the whole snapshot is valid. After an error, a
// starting raft tries an older snapshot, and a leader sends the snapshot again.
func (a *applier) Restore(r io.ReadCloser) error {
	if err := a.halted.Load(); err != nil {
		return *err
	}
	if err := a.machine.Restore(r); err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if end, ok := endOf(r); ok && a.restored != nil {
		if err := a.restored(end); err != nil {
			return fmt.Errorf("delete what the snapshot replaces: %w", err)
		}
		a.passed(end.index)
	}
	a.index.Store(a.machine.State().Index())
	a.passed(a.machine.State().Index())
	a.same.restored()
	a.history.reset(a.machine.State().Index())
	a.notify()
	a.history.tell()
	return nil
}

// wait returns a channel that the next change closes.
func (a *applier) wait() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.changed == nil {
		a.changed = make(chan struct{})
	}
	return a.changed
}

func (a *applier) notify() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.changed != nil {
		close(a.changed)
		a.changed = nil
	}
}

// snapshot is one immutable state on its way to disk.
type snapshot struct {
	state *fsm.State
	size  func(bytes int64)
	reads *stateReads
}

// Persist writes the snapshot while Apply goes on.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	var n int64
	var err error
	s.reads.do(s.state, func(state *fsm.State) { n, err = state.WriteTo(sink) })
	if err != nil {
		return gaveUp(fmt.Errorf("write snapshot: %w", err), sink)
	}
	if err := sink.Close(); err != nil {
		return fmt.Errorf("finish snapshot: %w", err)
	}
	s.size(n)
	return nil
}

// gaveUp cancels a snapshot that cannot be written. The error is one line: it
// goes into raft's log.
func gaveUp(err error, sink raft.SnapshotSink) error {
	if cancelErr := sink.Cancel(); cancelErr != nil {
		return fmt.Errorf("%w; and it cannot be cleared away: %w", err, cancelErr)
	}
	return err
}

// Release has nothing to give back.
func (*snapshot) Release() {}
