package pool

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"
)

// MaxWaiting bounds the queue of a pool.
const MaxWaiting = 4096

var (
	// ErrQueueFull refuses a caller at once.
	ErrQueueFull = errors.New("too many clients wait for one")
	// ErrTimeout ends a caller's wait.
	ErrTimeout = errors.New("none became free in time")
)

// Conn is a pooled connection. The pool calls Leave, without its lock, on a connection that it gives up.
type Conn interface {
	comparable
	Leave()
}

// Pool holds the connections to one server. Its methods may be called from any goroutine.
type Pool[C Conn] struct {
	now func() time.Time

	mu      sync.Mutex
	limit   int
	open    int              // slots in any state
	idle    list.List        // of *Slot, the oldest first
	resting [rests]list.List // likewise, by Rest
	kinds   map[any]*kind    // by key
	queue   list.List        // of *waiter
	stats   Stats            // only its counters
	alarm   *time.Timer      // see dispatchIn; nil: never needed
	after   []func()         // to run once mu is unlocked
}

// kind holds the slots of one key, each list with the oldest first.
type kind struct {
	slots   int
	idle    list.List
	resting list.List // only Plain ones
	kept    list.List
}

// waiter is a caller of Get.
type waiter[C Conn] struct {
	key     any
	awaits  bool // a slot was recalled for it
	at      *list.Element
	granted chan *Slot[C]
}

// Stats holds a pool's gauges, followed by its counters.
type Stats struct {
	Limit, Open, Idle, Waiting int

	Opened, Reused, Refused uint64
	LastRefusal             time.Time
}

// New returns an empty pool of at most limit connections.
func New[C Conn](limit int) *Pool[C] {
	return &Pool[C]{now: time.Now, limit: limit, kinds: map[any]*kind{}}
}

// unlock releases mu, and then calls the owners and closes the connections that the locked code has named.
func (p *Pool[C]) unlock() {
	after := p.after
	p.after = nil
	p.mu.Unlock()
	for _, f := range after {
		f()
	}
}

// SetLimit changes the limit. Connections above it close as they come back.
func (p *Pool[C]) SetLimit(limit int) {
	p.mu.Lock()
	defer p.unlock()
	p.limit = limit
	p.dispatch()
}

// Stats returns the present figures.
func (p *Pool[C]) Stats() Stats {
	p.mu.Lock()
	defer p.unlock()
	s := p.stats
	s.Limit, s.Open, s.Idle, s.Waiting = p.limit, p.open, p.spare(), p.queue.Len()
	return s
}

// spare counts the slots that nobody needs now. The caller holds mu.
func (p *Pool[C]) spare() int { return p.idle.Len() + p.resting[Kept].Len() }

// Get returns a slot for a comparable key. The error is ErrQueueFull, ErrTimeout or ctx's cause.
func (p *Pool[C]) Get(ctx context.Context, key any, timeout time.Duration) (*Slot[C], error) {
	w := &waiter[C]{key: key, granted: make(chan *Slot[C], 1)}
	p.mu.Lock()
	if p.queue.Len() >= MaxWaiting {
		p.refused()
		p.unlock()
		return nil, ErrQueueFull
	}
	w.at = p.queue.PushBack(w)
	p.dispatch()
	p.unlock()
	if len(w.granted) > 0 {
		return <-w.granted, nil
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	err := ErrTimeout
	select {
	case s := <-w.granted:
		return s, nil
	case <-timer.C:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	p.mu.Lock()
	defer p.unlock()
	if len(w.granted) > 0 {
		return <-w.granted, nil
	}
	p.queue.Remove(w.at)
	if err == ErrTimeout || errors.Is(err, context.DeadlineExceeded) {
		p.refused()
	}
	return nil, err
}

// refused counts a caller that gets no slot. The caller holds mu.
func (p *Pool[C]) refused() {
	p.stats.Refused++
	p.stats.LastRefusal = p.now()
}

// TryGet returns a slot without waiting, or nil if most slots are in use or resting already.
func (p *Pool[C]) TryGet(key any, most int) *Slot[C] {
	p.mu.Lock()
	defer p.unlock()
	if p.queue.Len() > 0 || p.open-p.idle.Len() >= min(most, p.limit) {
		return nil
	}
	if s := p.reuse(key); s != nil {
		return s
	}
	return p.vacancy(key)
}

// Grow returns an empty slot, or nil if the pool has least slots.
func (p *Pool[C]) Grow(key any, least int) *Slot[C] {
	p.mu.Lock()
	defer p.unlock()
	if p.open >= min(least, p.limit) {
		return nil
	}
	return p.vacancy(key)
}

// dispatch serves the queue. A waiter that awaits a recalled slot keeps its place. The caller holds mu.
func (p *Pool[C]) dispatch() {
	for e := p.queue.Front(); e != nil; {
		w := e.Value.(*waiter[C])
		e = e.Next()
		s := p.reuse(w.key)
		if s == nil && p.open < p.limit && (w.awaits || p.recallLike(w)) {
			continue
		}
		if s == nil {
			s = p.vacancy(w.key)
		}
		if s != nil {
			p.queue.Remove(w.at)
			w.granted <- s
		} else if !w.awaits && !p.recallAny(w) {
			return
		}
	}
}

// reuse takes the idle slot of a key that came back last, so that the others grow old and close.
func (p *Pool[C]) reuse(key any) *Slot[C] {
	k := p.kinds[key]
	if k == nil || k.idle.Len() == 0 {
		return nil
	}
	s := k.idle.Back().Value.(*Slot[C])
	s.unlist()
	p.stats.Reused++
	return s
}

// vacancy makes an empty slot, if necessary in the place of the oldest idle one. It returns nil if there is no room.
func (p *Pool[C]) vacancy(key any) *Slot[C] {
	for p.open >= p.limit {
		if p.idle.Len() == 0 {
			return nil
		}
		p.evict(p.idle.Front().Value.(*Slot[C]))
	}
	s := &Slot[C]{pool: p}
	s.enter(key)
	p.stats.Opened++
	return s
}

// evict closes an idle slot's connection.
func (p *Pool[C]) evict(s *Slot[C]) {
	s.exit()
	p.after = append(p.after, s.Conn.Leave)
}

// Drop closes the idle connections for which unwanted reports true. unwanted runs under the pool's lock.
func (p *Pool[C]) Drop(unwanted func(key any, c C) bool) {
	p.mu.Lock()
	defer p.unlock()
	for e := p.idle.Front(); e != nil; {
		s := e.Value.(*Slot[C])
		e = e.Next()
		if unwanted(s.key, s.Conn) {
			p.evict(s)
		}
	}
}
