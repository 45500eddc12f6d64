package pool

import (
	"container/list"
	"time"
)

// Slot is the right to one connection. Only its owner calls its methods, and none after Put.
type Slot[C Conn] struct {
	// Conn is the connection that an earlier owner has put back. If it is zero, the owner opens one.
	Conn C

	pool     *Pool[C]
	key      any
	kind     *kind     // nil: freed
	since    time.Time // of resting or being idle
	places   [2]place  // in the pool's list, and in the kind's
	recall   func()
	recalled bool
	unneeded bool       // see Unneeded
	wanted   *waiter[C] // for whom it was recalled
}

type place struct {
	in *list.List
	at *list.Element
}

// Key returns the key that the slot was taken for.
func (s *Slot[C]) Key() any { return s.key }

// Put gives the slot back, with a connection for callers of key.
func (s *Slot[C]) Put(key any, c C) {
	p := s.pool
	p.mu.Lock()
	defer p.unlock()
	s.exit()
	s.Conn, s.since = c, p.now()
	s.enter(key)
	s.enlist(0, &p.idle)
	s.enlist(1, &s.kind.idle)
	if p.open > p.limit {
		p.evict(s)
	}
	p.dispatch()
}

// Free gives the slot back without a connection. Further calls do nothing.
func (s *Slot[C]) Free() {
	p := s.pool
	p.mu.Lock()
	defer p.unlock()
	if s.kind != nil {
		s.exit()
		p.dispatch()
	}
}

// Crowded reports whether more than half of the pool's limit is in use or resting, and not just Kept.
func (s *Slot[C]) Crowded() bool {
	p := s.pool
	p.mu.Lock()
	defer p.unlock()
	return 2*(p.open-p.spare()) > p.limit
}

func (s *Slot[C]) enter(key any) {
	p := s.pool
	if s.key, s.kind = key, p.kinds[key]; s.kind == nil {
		s.kind = new(kind)
		p.kinds[key] = s.kind
	}
	s.kind.slots++
	p.open++
}

func (s *Slot[C]) exit() {
	s.unlist()
	if s.kind.slots--; s.kind.slots == 0 {
		delete(s.pool.kinds, s.key)
	}
	s.kind = nil
	s.pool.open--
}

func (s *Slot[C]) enlist(i int, in *list.List) { s.places[i] = place{in, in.PushBack(s)} }

// unlist makes the slot one that is in use.
func (s *Slot[C]) unlist() {
	for i, pl := range s.places {
		if pl.in != nil {
			pl.in.Remove(pl.at)
			s.places[i] = place{}
		}
	}
	if s.wanted != nil {
		s.wanted.awaits = false
	}
	s.recall, s.recalled, s.unneeded, s.wanted = nil, false, false, nil
}
