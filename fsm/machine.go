package fsm

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
)

// Machine holds the state. Raft calls Apply and Restore from one goroutine at a time. Any goroutine
// may call State.
type Machine struct {
	mu    sync.Mutex
	now   database
	state atomic.Pointer[State]
}

// New is an empty machine.
func New() *Machine {
	m := &Machine{now: newDatabase()}
	m.publish(0, 0)
	return m
}

// State is the state after the last command: immutable, O(1).
func (m *Machine) State() *State { return m.state.Load() }

func (m *Machine) publish(index, term uint64, changes ...Change) {
	m.state.Store(&State{database: m.now.snapshot(), index: index, term: term, changes: changes})
}

// Apply is ApplyAll for an entry with one command.
func (m *Machine) Apply(index, term uint64, entry []byte) (Result, error) {
	results, err := m.ApplyAll(index, term, entry)
	if err != nil {
		return Result{}, err
	}
	return results[0], nil
}

// ApplyAll applies one log entry and returns a Result for each command, including refusals. An
// error means that the node must halt, because its state would diverge.
func (m *Machine) ApplyAll(index, term uint64, entry []byte) ([]Result, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if last := m.State().index; index <= last {
		return nil, fmt.Errorf("apply entry %d: the state is at %d already", index, last)
	}
	parts, err := Split(entry)
	if err != nil {
		return nil, fmt.Errorf("apply entry %d: %w", index, err)
	}
	t := m.now.begin(index, term)
	t.shared, t.changes = len(parts) > 1, make([]Change, 0, len(parts))
	defer func() { t.Abort() }()
	results := make([]Result, len(parts))
	for i, part := range parts {
		if results[i], err = t.one(part); err != nil {
			return nil, fmt.Errorf("apply entry %d: %w", index, err)
		}
	}
	m.now = t.commit()
	m.publish(index, term, t.changes...)
	return results, nil
}

// one applies one command of the entry.
func (t *txn) one(part []byte) (Result, error) {
	h, c, err := decode(part, &t.spare)
	if err != nil {
		return Result{}, err
	}
	if _, ok := c.(sharer); t.shared && !ok {
		return Result{}, fmt.Errorf("%w: a command of type %d cannot share an entry", ErrUnknownCommand, part[1])
	}
	t.header, t.wrote = h, false
	result := Result{Index: t.index}
	if c != nil { // an ignorable unknown command only advances the index
		result = t.run(c)
	}
	return result, t.err
}

// run applies c, or returns the stored answer to a retry.
func (t *txn) run(c Command) Result {
	session, reply, refusal := t.openSession()
	if reply != nil {
		return reply.result()
	}
	result := Result{Index: t.index}
	switch {
	case refusal != nil:
		// A refusal by the session itself is not stored.
		return Result{Index: t.index, Code: refusal.Code, Msg: refusal.Msg}
	case t.header.Term != 0 && t.header.Term != t.term:
		refusal = refuse(CodeStaleGeneration, "decided by the leader of term %d, but this is term %d", t.header.Term, t.term)
	default:
		result.Data, refusal = t.attempt(c)
	}
	if refusal != nil {
		result = Result{Index: t.index, Code: refusal.Code, Msg: refusal.Msg}
	}
	t.remember(session, result)
	return result
}

// attempt runs the command, and discards its writes after a refusal.
func (t *txn) attempt(c Command) ([]byte, *Refusal) {
	before := len(t.changes)
	data, refusal := c.apply(t)
	if refusal == nil {
		t.chronicle(c, data, t.changes[before:])
		return data, nil
	}
	switch {
	case !t.wrote:
	case t.shared:
		t.err = fmt.Errorf("a command of type %d wrote before it refused, in an entry that it shares", c.commandType())
	default:
		t.changes = t.changes[:before]
		t.restart()
	}
	return nil, refusal
}

// maxMsg bounds a refusal, in bytes. Sessions store refusals, and a quoted name may be as long as
// an entry.
const maxMsg = 1024

func refuse(code uint16, format string, args ...any) *Refusal {
	msg := fmt.Sprintf(format, args...)
	if len(msg) > maxMsg {
		msg = strings.ToValidUTF8(msg[:maxMsg], "")
	}
	return &Refusal{Code: code, Msg: msg}
}
