package sim

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/fsm"
)

// hashEvery is the number of entries between state comparisons.
const hashEvery = 64

// entry is one entry of the log as the first node applied it.
type entry struct {
	term    uint64
	data    []byte
	results []fsm.Result // of its commands
	state   *fsm.State
	first   int64 // when it was applied first
}

// recorder compares the entries that all nodes apply, and resolves unknown outcomes.
type recorder struct {
	clock   *atomic.Int64
	violate func(invariant, format string, args ...any)

	mu      sync.Mutex
	entries map[uint64]*entry
	effects map[string][]uint64     // value → indexes of the entries that did it
	replies map[sequence]fsm.Result // of sessions
	leaders map[uint64]string       // term → its leader
	loaded  int                     // snapshots that were restored
	top     uint64                  // highest index applied
	shared  int                     // most commands that one entry had
	hashes  map[uint64][32]byte     // index → hash of the first node's state
}

type sequence struct {
	session string
	seq     uint64
}

func newRecorder(clock *atomic.Int64, violate func(invariant, format string, args ...any)) *recorder {
	return &recorder{
		clock: clock, violate: violate,
		entries: make(map[uint64]*entry), effects: make(map[string][]uint64), replies: make(map[sequence]fsm.Result),
		leaders: make(map[uint64]string), hashes: make(map[uint64][32]byte),
	}
}

// recordingMachine is a state machine that reports to the recorder.
type recordingMachine struct {
	machine *fsm.Machine
	rec     *recorder
	who     string
}

var _ cluster.Machine = (*recordingMachine)(nil)

func (w *recordingMachine) State() *fsm.State { return w.machine.State() }

func (w *recordingMachine) ApplyAll(index, term uint64, data []byte) ([]fsm.Result, error) {
	results, err := w.machine.ApplyAll(index, term, data)
	if err == nil {
		w.rec.applied(w.who, index, term, data, results, w.machine.State())
	}
	return results, err
}

func (w *recordingMachine) Restore(r io.Reader) error {
	before := w.machine.State().Index()
	err := w.machine.Restore(r)
	if err == nil {
		w.rec.restored(w.who, w.machine.State(), before)
	}
	return err
}

// applied compares an entry with what others applied at its index (I3).
func (r *recorder) applied(who string, index, term uint64, data []byte, results []fsm.Result, state *fsm.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[index]
	if e == nil {
		r.record(index, term, data, results, state)
	} else {
		if e.term != term || !bytes.Equal(e.data, data) {
			r.violate("I3", "%s applied another entry at %d, of term %d, than others, of term %d", who, index, term, e.term)
		}
		if !slices.EqualFunc(e.results, results, same) {
			r.violate("I3", "%s answered entry %d with %+v, others with %+v", who, index, results, e.results)
		}
	}
	if index%hashEvery == 0 {
		r.compare(who, state)
	}
}

// record notes an entry that was applied for the first time.
func (r *recorder) record(index, term uint64, data []byte, results []fsm.Result, state *fsm.State) {
	e := &entry{term: term, data: bytes.Clone(data), results: results, state: state, first: r.clock.Add(1)}
	r.entries[index] = e
	if previous := r.entries[r.top]; previous != nil && index > r.top && term < previous.term {
		r.violate("I3", "entry %d has term %d, entry %d before it %d", index, term, r.top, previous.term)
	}
	r.top = max(r.top, index)
	parts, err := fsm.Split(data)
	if err != nil || len(parts) != len(results) {
		r.violate("I3", "entry %d was applied with %d answers, but has %d commands: %v", index, len(results), len(parts), err)
		return
	}
	for i, part := range parts {
		r.command(index, term, part, results[i])
	}
	r.shared = max(r.shared, len(parts))
}

// command notes one command of an entry.
func (r *recorder) command(index, term uint64, part []byte, result fsm.Result) {
	header, command, err := fsm.Decode(part)
	if err != nil {
		r.violate("I3", "entry %d was applied but cannot be decoded: %v", index, err)
		return
	}
	if header.Term != 0 && header.Term != term && result.Code == 0 {
		r.violate("TERM", "entry %d of term %d did what the leader of term %d had decided", index, term, header.Term)
	}
	if value := valueOf(command); value != "" && result.Code == 0 && result.Index == index {
		r.effects[value] = append(r.effects[value], index)
		if n := len(r.effects[value]); n > 1 {
			r.violate("I10", "%s happened %d times, at %v", value, n, r.effects[value])
		}
	}
	if header.Session != "" && result.Code != fsm.CodeSessionGone {
		key := sequence{header.Session, header.Seq}
		if before, ok := r.replies[key]; ok && !same(before, result) {
			r.violate("I10", "%s/%d was answered %+v first, then %+v", header.Session, header.Seq, before, result)
		}
		r.replies[key] = result
	}
}

// restored compares a restored state with what others had at its index (I3). A node's state
// does not go back.
func (r *recorder) restored(who string, state *fsm.State, before uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.loaded++
	if state.Index() < before {
		r.violate("I3", "the state of %s went back from %d to %d", who, before, state.Index())
	}
	if r.entries[state.Index()] != nil {
		r.compare(who, state)
	}
}

// compare checks a state's hash against the first hash at its index.
func (r *recorder) compare(who string, state *fsm.State) {
	index := state.Index()
	want, ok := r.hashes[index]
	if e := r.entries[index]; !ok && e != nil {
		want = e.state.Hash()
		r.hashes[index] = want
	}
	if got := state.Hash(); got != want {
		r.violate("I3", "the state of %s at %d has the hash %x, others %x", who, index, got[:6], want[:6])
	}
}

// leads records a term's leader, which must be unique.
func (r *recorder) leads(term uint64, who string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if was, ok := r.leaders[term]; ok && was != who {
		r.violate("TERM", "%s and %s both acted as the leader of term %d", was, who, term)
	}
	r.leaders[term] = who
}

// acknowledged records the answer to a first attempt, which proves that the node led the entry's term. in is the proposal's term, or 0 for
// any.
func (r *recorder) acknowledged(who string, in, index uint64) {
	r.mu.Lock()
	e := r.entries[index]
	r.mu.Unlock()
	switch {
	case e == nil:
		r.violate("I2", "%s acknowledged entry %d, which nobody applied", who, index)
	case in != 0 && e.term != in:
		r.violate("TERM", "%s was told that entry %d of term %d is done in term %d", who, index, e.term, in)
	default:
		r.leads(e.term, who)
	}
}

// outcome returns the entry that wrote value, or nil.
func (r *recorder) outcome(value string) *entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at := r.effects[value]; len(at) > 0 {
		return r.entries[at[0]]
	}
	return nil
}

// terms counts the terms with a leader.
func (r *recorder) terms() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.leaders)
}

// restores counts the states that came from snapshots.
func (r *recorder) restores() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.loaded
}

func same(a, b fsm.Result) bool {
	return a.Index == b.Index && a.Code == b.Code && a.Msg == b.Msg && bytes.Equal(a.Data, b.Data)
}

// valueOf returns the unique value that identifies an operation.
func valueOf(c fsm.Command) string {
	switch c := c.(type) {
	case *fsm.PutSection:
		value, _, _ := bytes.Cut(c.Data, []byte{0}) // the rest is padding
		return string(value)
	case *fsm.PublishConfig:
		return c.ConfigID
	}
	return ""
}

// violation is one broken invariant.
type violation struct{ invariant, text string }

func (v violation) String() string { return fmt.Sprintf("%s: %s", v.invariant, v.text) }
