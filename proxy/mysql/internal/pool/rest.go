package pool

import "time"

// Rest says whether the idle owner of a connection may still ask for warnings or ROW_COUNT(). The pool then waits longer
// before it recalls the connection, because another connection could not answer.
type Rest uint8

const (
	// Plain: the owner loses nothing with its connection.
	Plain Rest = iota
	// WithGrace: the owner's next statement may read values that only this connection has.
	WithGrace
	// Kept: the owner has saved all that it needs, and has the connection only until any other caller needs one.
	Kept
	rests
)

const (
	// recallFromOpen is the number of open connections from which a pool recalls an idle one rather than open another.
	recallFromOpen = 32
	// minIdleBeforeRecall is how long the owner must have been idle for such a recall.
	minIdleBeforeRecall = 10 * time.Millisecond
	// Grace is how long a full pool waits before it recalls a WithGrace slot.
	Grace = time.Second
	// leastGrace is what a long queue leaves of Grace. A connector asks for its warnings within one round trip.
	leastGrace = 20 * time.Millisecond
	// idleLife is how long an idle connection stays open.
	idleLife = 30 * time.Second
	// maxKept bounds the Kept slots, so that a pool shrinks after a burst. Other proxies need the server's connections too.
	maxKept = 16
)

// maxIdleBeforeRecall is how long a slot rests until its owner must save its state. The slot is then Unneeded.
var maxIdleBeforeRecall = [Kept]time.Duration{Plain: time.Second, WithGrace: 5 * time.Second}

// Rest lets the pool recall the slot. recall must not block. It may run in any goroutine, during this call, and even
// after Resume.
func (s *Slot[C]) Rest(how Rest, recall func()) {
	p := s.pool
	now := p.now()
	p.mu.Lock()
	defer p.unlock()
	s.unlist()
	s.since, s.recall = now, recall
	s.enlist(0, &p.resting[how])
	switch how {
	case Plain:
		s.enlist(1, &s.kind.resting)
	case Kept:
		s.enlist(1, &s.kind.kept)
	case WithGrace, rests:
	}
	p.dispatch()
}

// Recalled reports whether the pool wants a resting slot back. The owner then calls Put, Free or Resume.
func (s *Slot[C]) Recalled() bool {
	s.pool.mu.Lock()
	defer s.pool.unlock()
	return s.recalled
}

// Unneeded reports whether the slot was recalled only for the length of its rest, so that it may rest again as Kept.
func (s *Slot[C]) Unneeded() bool {
	s.pool.mu.Lock()
	defer s.pool.unlock()
	return s.unneeded
}

// Wanted reports whether the pool is full and a caller waits.
func (s *Slot[C]) Wanted() bool {
	p := s.pool
	p.mu.Lock()
	defer p.unlock()
	return p.queue.Len() > 0 && p.open >= p.limit
}

// Resume ends a rest.
func (s *Slot[C]) Resume() {
	p := s.pool
	p.mu.Lock()
	defer p.unlock()
	s.unlist()
	p.dispatch()
}

// call recalls a resting slot. w may be nil.
func (p *Pool[C]) call(s *Slot[C], w *waiter[C]) {
	p.after = append(p.after, s.recall)
	s.unlist()
	s.recalled = true
	s.wanted = w
	if w != nil {
		w.awaits = true
	}
}

// recallLike recalls a slot of the waiter's key, if that is better than another connection.
func (p *Pool[C]) recallLike(w *waiter[C]) bool {
	k := p.kinds[w.key]
	if k != nil && k.kept.Len() > 0 {
		p.call(k.kept.Front().Value.(*Slot[C]), w)
		return true
	}
	if p.open < recallFromOpen || k == nil || k.resting.Len() == 0 {
		return false
	}
	s := k.resting.Front().Value.(*Slot[C])
	if p.now().Sub(s.since) < minIdleBeforeRecall {
		return false
	}
	p.call(s, w)
	return true
}

// recallAny recalls a slot of a full pool. A queue that is longer than the pool shares one Grace, so that the last
// waiter does not wait a Grace for each turn.
func (p *Pool[C]) recallAny(w *waiter[C]) bool {
	grace := min(max(Grace*time.Duration(p.limit)/time.Duration(p.queue.Len()), leastGrace), Grace)
	s := p.rested(Kept, 0)
	if s == nil {
		s = p.rested(Plain, 0)
	}
	if s == nil {
		s = p.rested(WithGrace, grace)
	}
	if s != nil {
		p.call(s, w)
	} else if e := p.resting[WithGrace].Front(); e != nil && grace < Grace { // Sweep would come too late
		p.dispatchIn(grace - p.now().Sub(e.Value.(*Slot[C]).since))
	}
	return s != nil
}

// dispatchIn serves the queue once more after d, in place of any earlier such order.
func (p *Pool[C]) dispatchIn(d time.Duration) {
	if p.alarm != nil {
		p.alarm.Reset(d)
		return
	}
	p.alarm = time.AfterFunc(d, func() {
		p.mu.Lock()
		defer p.unlock()
		p.dispatch()
	})
}

// rested returns the slot that has rested longest, if it has rested for least.
func (p *Pool[C]) rested(how Rest, least time.Duration) *Slot[C] {
	if e := p.resting[how].Front(); e != nil {
		if s := e.Value.(*Slot[C]); p.now().Sub(s.since) >= least {
			return s
		}
	}
	return nil
}

// Sweep recalls the slots that have rested for long, and closes old idle connections until keep slots are left.
// Call it regularly.
func (p *Pool[C]) Sweep(keep int) {
	p.mu.Lock()
	defer p.unlock()
	p.dispatch()
	for how := range Kept {
		for s := p.rested(how, maxIdleBeforeRecall[how]); s != nil; s = p.rested(how, maxIdleBeforeRecall[how]) {
			p.call(s, nil)
			s.unneeded = true
		}
	}
	for kept := &p.resting[Kept]; kept.Len() > keep; {
		s := kept.Front().Value.(*Slot[C])
		if kept.Len() <= maxKept && p.now().Sub(s.since) < idleLife && p.open <= p.limit {
			break
		}
		p.call(s, nil)
	}
	for e := p.idle.Front(); e != nil && p.open > keep; e = p.idle.Front() {
		s := e.Value.(*Slot[C])
		if p.now().Sub(s.since) < idleLife && p.open <= p.limit {
			break
		}
		p.evict(s)
	}
}

// RecallKept recalls all Kept slots, and reports whether there were any.
func (p *Pool[C]) RecallKept() bool {
	p.mu.Lock()
	defer p.unlock()
	kept := &p.resting[Kept]
	found := kept.Len() > 0
	for kept.Len() > 0 {
		p.call(kept.Front().Value.(*Slot[C]), nil)
	}
	return found
}
