package check

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/zerokeeper/zero/fsm"
)

// Kinds of operations on several sections of one id. Key is the id. Value and GotValue are JSON.
const (
	Txn     = "txn"      // Value: []TxnChange; GotValue: []uint64, the versions that were answered
	TxnRead = "txn-read" // GotValue: []TxnCell, the id's sections
)

// TxnSections are the sections that a transaction may touch. All of an id are read together.
var TxnSections = []string{"a", "b", "c"}

// TxnChange is what a transaction does with one section.
type TxnChange struct {
	Do      string  `json:"do"` // put, delete or check
	Section string  `json:"section"`
	Value   string  `json:"value,omitempty"`
	Version *uint64 `json:"version,omitempty"` // the required version; 0: the section must not exist
}

// TxnCell is a section as a read shows it.
type TxnCell struct {
	Section string `json:"section"`
	Value   string `json:"value"`
	Version uint64 `json:"version"`
}

// cells are the sections of one id. A deleted section keeps its last version, which a new section must exceed.
type cells [3]register

// transaction is an operation with its JSON read.
type transaction struct {
	op       Op
	changes  []TxnChange
	versions []uint64
	cells    cells
}

// Transactions checks each id's transactions and reads for strict serializability. The merged log resolves unknown outcomes.
func Transactions(ops []Op, log *RaftLog, timeout time.Duration) Verdict {
	f := newFinding()
	replayed, err := log.Replay()
	if err != nil {
		f.undecided("%v", err)
		return f.verdict()
	}
	count, unknown, several := 0, 0, 0
	keys := make(map[string][]porcupine.Operation)
	for _, op := range ops {
		if (op.Kind != Txn && op.Kind != TxnRead) || op.Outcome == Failed || (op.Kind == TxnRead && op.Outcome != OK) {
			continue
		}
		result, ok := fsm.Result{}, false
		if op.Kind == Txn {
			result, ok = replayed.answer(op.name())
		}
		switch {
		case op.Kind == Txn && op.Outcome == OK && !ok && replayed.Base == nil:
			f.problem("%v: acknowledged, but not decided in any log", op)
		case op.Outcome == Unknown:
			unknown++
			switch {
			case !ok && replayed.Base == nil && !log.inTail(op.name()):
				continue // it was never done
			case !ok:
				f.undecided("%v: the logs do not tell what became of it", op)
				continue
			case result.Code != 0:
				continue // refused, so without effect
			}
			if op.GotValue, err = versionsOf(result); err != nil {
				f.problem("%v: %v", op, err)
				continue
			}
			op.Outcome, op.Return = OK, Forever
		}
		t, err := readTransaction(op)
		if err != nil {
			f.undecided("%v: %v", op, err)
			continue
		}
		if op.Kind == Txn && op.Outcome == OK && len(t.changes) > 1 {
			several++
		}
		count++
		keys[op.Key] = append(keys[op.Key], porcupine.Operation{ClientId: op.Client, Input: t, Call: int64(op.Call), Return: int64(op.Return)})
	}
	for _, key := range sorted(keys) {
		switch porcupine.CheckOperationsTimeout(transactional, keys[key], timeout/time.Duration(len(keys))) {
		case porcupine.Ok:
		case porcupine.Illegal:
			f.problem("id %s: %d transactions and reads have no order that explains them", key, len(keys[key]))
		case porcupine.Unknown:
			f.undecided("id %s: %d transactions and reads were not decided in their share of %v", key, len(keys[key]), timeout)
		}
	}
	f.stat("transactions", count)
	f.stat("ofSeveral", several)
	f.stat("ids", len(keys))
	f.stat("unknownOutcomes", unknown)
	if several == 0 {
		f.undecided("no transaction changed several sections")
	}
	return f.verdict()
}

// versionsOf is the answer of the log as a client would have recorded it.
func versionsOf(result fsm.Result) (string, error) {
	versions, err := fsm.SectionVersions(result.Data)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(versions)
	return string(text), err
}

func readTransaction(op Op) (t transaction, err error) {
	t.op = op
	if op.Kind == TxnRead {
		var list []TxnCell
		if err := json.Unmarshal([]byte(op.GotValue), &list); err != nil {
			return t, err
		}
		for _, c := range list {
			i := slices.Index(TxnSections, c.Section)
			if i < 0 {
				return t, fmt.Errorf("section %q: there is none", c.Section)
			}
			t.cells[i] = register{found: true, value: c.Value, version: c.Version}
		}
		return t, nil
	}
	if err := json.Unmarshal([]byte(op.Value), &t.changes); err != nil {
		return t, err
	}
	for _, c := range t.changes {
		if !slices.Contains(TxnSections, c.Section) {
			return t, fmt.Errorf("section %q: there is none", c.Section)
		}
	}
	if op.Outcome != OK {
		return t, nil
	}
	if err := json.Unmarshal([]byte(op.GotValue), &t.versions); err != nil {
		return t, err
	}
	if len(t.versions) != len(t.changes) {
		return t, fmt.Errorf("%d versions for %d changes", len(t.versions), len(t.changes))
	}
	return t, nil
}

var transactional = porcupine.Model{
	Init: func() any { return cells{} },
	Step: func(state, input, _ any) (bool, any) { return input.(transaction).step(state.(cells)) },
}

// step reports whether t's answer fits the sections s, and returns the next sections.
func (t transaction) step(s cells) (bool, cells) {
	if t.op.Kind == TxnRead {
		for i, c := range s {
			if c.found != t.cells[i].found || (c.found && c != t.cells[i]) {
				return false, s
			}
		}
		return true, s
	}
	holds := true
	for _, c := range t.changes {
		if is := s[slices.Index(TxnSections, c.Section)]; c.Version != nil && *c.Version != is.current() {
			holds = false
		}
	}
	if t.op.Outcome == Refused || !holds {
		return t.op.Outcome == Refused && !holds, s
	}
	for i, c := range t.changes {
		at := slices.Index(TxnSections, c.Section)
		is, got := s[at], t.versions[i]
		switch {
		case c.Do != "put" && got != is.current(), c.Do == "put" && is.found && got != is.version+1, c.Do == "put" && got <= is.version:
			return false, s
		case c.Do == "put":
			s[at] = register{found: true, value: c.Value, version: got}
		case c.Do == "delete":
			s[at] = register{version: is.version}
		}
	}
	return true, s
}

// current is the version that a comparison sees.
func (r register) current() uint64 {
	if !r.found {
		return 0
	}
	return r.version
}
