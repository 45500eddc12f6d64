package pool

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type conn struct {
	key  int
	left atomic.Bool
}

func (c *conn) Leave() { c.left.Store(true) }

func get(t *testing.T, p *Pool[*conn], key int) *Slot[*conn] {
	s, err := p.Get(t.Context(), key, time.Minute)
	if err != nil {
		t.Error(err)
		runtime.Goexit()
	}
	return s
}

func TestQueueIsFairAndBounded(t *testing.T) {
	p := New[*conn](1)
	first := get(t, p, 0)
	if _, err := p.Get(t.Context(), 0, time.Millisecond); !errors.Is(err, ErrTimeout) {
		t.Errorf("a full pool: %v", err)
	}
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := p.Get(late, 0, time.Minute); !errors.Is(err, context.DeadlineExceeded) || p.Stats().Refused != 2 {
		t.Errorf("a caller's own deadline: %v, %+v", err, p.Stats())
	}
	var wg sync.WaitGroup
	served := 0
	for i := range MaxWaiting {
		wg.Go(func() {
			s := get(t, p, i%3)
			if served != i {
				t.Errorf("waiter %d is served as number %d", i, served)
			}
			served++
			s.Put(i%3, &conn{})
		})
		for p.Stats().Waiting <= i {
			runtime.Gosched()
		}
	}
	if _, err := p.Get(t.Context(), 0, time.Minute); !errors.Is(err, ErrQueueFull) {
		t.Errorf("a full queue: %v", err)
	}
	first.Free()
	wg.Wait()
}

// A pool with room grows only while nobody has rested, and shrinks to what it is told to keep.
func TestRecall(t *testing.T) {
	now := time.Unix(0, 0)
	p := New[*conn](1000)
	p.now = func() time.Time { return now }
	for range 500 {
		now = now.Add(time.Millisecond)
		s := get(t, p, 0)
		s.Rest(Plain, func() { s.Put(0, &conn{}) })
	}
	if st := p.Stats(); st.Open != recallFromOpen {
		t.Errorf("500 idle owners: %+v", st)
	}
	reluctant := get(t, p, 1)
	reluctant.Rest(WithGrace, func() {})
	now = now.Add(maxIdleBeforeRecall[Plain])
	p.Sweep(2)
	if p.Stats().Idle != recallFromOpen || reluctant.Recalled() {
		t.Errorf("after a rest: %+v", p.Stats())
	}
	now = now.Add(idleLife)
	p.Sweep(2)
	if p.Stats().Open != 2 || !reluctant.Recalled() {
		t.Errorf("much later: %+v", p.Stats())
	}
}

// Owners that rest, give up and lose connections never exceed the limit, and never get another key's connection.
func TestRandomOwners(t *testing.T) {
	const limit = 4
	p := New[*conn](limit)
	var owners atomic.Int32
	var wg sync.WaitGroup
	for seed := range uint64(16) {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(seed, 1))
			for range 300 {
				key := rng.IntN(3)
				ctx, cancel := context.WithTimeout(t.Context(), []time.Duration{0, time.Minute}[rng.IntN(2)])
				s, err := p.Get(ctx, key, time.Minute)
				cancel()
				if err != nil {
					continue
				}
				if c := s.Conn; owners.Add(1) > limit || c != nil && (c.key != key || c.left.Load()) {
					t.Errorf("seed %d: too many owners, or a wrong connection", seed)
				}
				s.Rest(Plain, func() {})
				runtime.Gosched()
				if rng.IntN(2) == 0 {
					s.Resume()
				}
				owners.Add(-1)
				if rng.IntN(5) == 0 {
					s.Free()
				} else {
					s.Put(key, &conn{key: key})
				}
			}
		})
	}
	wg.Wait()
	p.Drop(func(any, *conn) bool { return true })
	if p.Stats().Open != 0 || p.Stats().Waiting != 0 || len(p.kinds) != 0 {
		t.Errorf("at the end: %+v", p.Stats())
	}
}
