package digest

import (
	"crypto/sha256"
	"encoding/hex"
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
)

const (
	sets = 256
	ways = 16
	// Size is how many shapes a Table holds.
	Size = sets * ways

	// A longer shape is shown by its start and its end. Its id covers all of it.
	shownHead, shownTail = 700, 300
	// callWeight lets a frequent statement keep its place, however fast it is.
	callWeight = time.Millisecond
)

// Statement is a shape in a host group. It never changes.
type Statement struct {
	Group string
	ID    string // the same on every proxy
	Text  string // valid UTF-8 in one line

	hash    uint64
	latency *latencies
}

// Sample is one execution.
type Sample struct {
	Took           time.Duration
	Rows, Affected uint64
	Failed         bool
	Kind           Kind
	User, Database string
}

// Figures are sums of samples.
type Figures struct {
	Calls, Errors  uint64
	Rows, Affected uint64
	Total, Max     time.Duration
}

func (f *Figures) add(o Figures) {
	f.Calls += o.Calls
	f.Errors += o.Errors
	f.Rows += o.Rows
	f.Affected += o.Affected
	f.Total += o.Total
	f.Max = max(f.Max, o.Max)
}

// Row is a statement with its figures.
type Row struct {
	*Statement
	Figures
	User, Database string // of the latest execution
	// Serial tells a statement's stays in the table apart. The figures begin anew with each.
	Serial uint64
}

// Table counts statements. Its methods are safe for concurrent use.
type Table struct {
	seed    maphash.Seed
	sets    [sets]set
	serials atomic.Uint64
	groups  sync.Map // *latencies by host group
}

// set holds the statements whose hashes share their low bits. A lookup takes no lock.
type set struct {
	hashes [ways]atomic.Uint64
	slots  [ways]atomic.Pointer[slot]

	mu        sync.Mutex // for a change of slots; taken before a slot's
	displaced Figures
}

type slot struct {
	statement *Statement

	mu  sync.Mutex
	row Row
	// floor is the weight of the displaced statement. A newcomer begins there, as in the Space-Saving algorithm, so that
	// yesterday's heavy statements cannot keep today's out.
	floor time.Duration
	gone  bool
}

func (s *slot) weight() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.floor + s.row.Total + time.Duration(s.row.Calls)*callWeight
}

// NewTable returns an empty table.
func NewTable() *Table { return &Table{seed: maphash.MakeSeed()} }

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// Find returns the statement of a text. It allocates only for a shape that the table lacks.
func (t *Table) Find(group string, text []byte, mode Mode) *Statement {
	buf := scratches.Get().(*scratch)
	shape := shapeOf(buf, text, mode)
	hash := maphash.Bytes(t.seed, append(append(shape, 0), group...))
	var st *Statement
	if s := t.sets[hash%sets].find(hash); s != nil {
		st = s.statement
	} else {
		sum := sha256.Sum256(shape)
		st = &Statement{Group: group, ID: hex.EncodeToString(sum[:8]), Text: shown(shape), hash: hash, latency: t.latenciesOf(group)}
	}
	scratches.Put(buf)
	return st
}

// shown makes a shape fit for a terminal and a log.
func shown(shape []byte) string {
	text := string(shape)
	if len(shape) > shownHead+shownTail {
		text = text[:shownHead] + more + " " + text[len(text)-shownTail:]
	}
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == unicode.ReplacementChar {
			return '?'
		}
		return r
	}, text)
}

func (s *set) find(hash uint64) *slot {
	for i := range s.hashes {
		if s.hashes[i].Load() == hash {
			if found := s.slots[i].Load(); found != nil && found.statement.hash == hash {
				return found
			}
		}
	}
	return nil
}

// Record counts one execution of a statement that Find has returned.
func (t *Table) Record(st *Statement, x *Sample) {
	st.latency.observe(x.Kind, x.Took)
	if x.Failed {
		st.latency[x.Kind].failed.Add(1)
	}
	set := &t.sets[st.hash%sets]
	if s := set.find(st.hash); s != nil && s.count(x) {
		return
	}
	set.mu.Lock()
	defer set.mu.Unlock()
	s := set.find(st.hash)
	if s == nil {
		s = set.admit(st, t.serials.Add(1))
	}
	s.count(x) // nobody can displace it meanwhile
}

// count reports false if the slot's statement was displaced.
func (s *slot) count(x *Sample) bool {
	one := Figures{Calls: 1, Rows: x.Rows, Affected: x.Affected, Total: x.Took, Max: x.Took}
	if x.Failed {
		one.Errors = 1
	}
	s.mu.Lock()
	counted := !s.gone
	if counted {
		s.row.add(one)
		s.row.User, s.row.Database = x.User, x.Database
	}
	s.mu.Unlock()
	return counted
}

// admit gives a statement a free slot, or that of the lightest statement. mu is held.
func (s *set) admit(st *Statement, serial uint64) *slot {
	way, floor := 0, time.Duration(-1)
	for i := range s.slots {
		old := s.slots[i].Load()
		if old == nil {
			way, floor = i, 0
			break
		}
		if w := old.weight(); floor < 0 || w < floor {
			way, floor = i, w
		}
	}
	if old := s.slots[way].Load(); old != nil {
		old.mu.Lock()
		old.gone = true
		s.displaced.add(old.row.Figures)
		old.mu.Unlock()
	}
	fresh := &slot{statement: st, row: Row{Statement: st, Serial: serial}, floor: floor}
	s.slots[way].Store(fresh)
	s.hashes[way].Store(st.hash)
	return fresh
}

// Page returns at most limit rows from a position on, and the figures of the statements that were displaced from that
// part of the table. The first position is 0, and next is 0 after the last page. limit must be at least 16.
func (t *Table) Page(from, limit int) (rows []Row, displaced Figures, next int) {
	for i := max(from, 0); i < sets; i++ {
		if len(rows) > 0 && len(rows)+ways > limit {
			return rows, displaced, i
		}
		set := &t.sets[i]
		set.mu.Lock()
		displaced.add(set.displaced)
		for w := range set.slots {
			if s := set.slots[w].Load(); s != nil {
				s.mu.Lock()
				rows = append(rows, s.row)
				s.mu.Unlock()
			}
		}
		set.mu.Unlock()
	}
	return rows, displaced, 0
}
