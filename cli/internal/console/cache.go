package console

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	// cacheLife is how long after its request an answer is shared.
	cacheLife = time.Second
	// maxCached bounds the different reads of one cacheLife.
	maxCached = 1024
	// pageTimeout bounds a read for a page that refreshes itself.
	pageTimeout = 5 * time.Second
)

// cache lets all pages share their reads. A read that is under way is shared too.
type cache struct {
	now     func() time.Time
	mu      sync.Mutex
	entries map[string]*entry
}

type entry struct {
	asked time.Time
	life  time.Duration
	done  chan struct{} // closed when value and err are set
	value any
	err   error
}

func newCache(now func() time.Time) *cache { return &cache{now: now, entries: map[string]*entry{}} }

func (e *entry) expired(now time.Time) bool {
	select {
	case <-e.done:
		return since(now, e.asked) >= e.life
	default:
		return false
	}
}

// forget makes the next reads fresh, so that the page after an action shows its effect.
func (c *cache) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.entries)
}

// shared returns the value under key, or fetches it. Callers must not change the value.
func shared[T any](ctx context.Context, c *cache, key string, life time.Duration, fetch func(context.Context) (T, error)) (value T, err error) {
	c.mu.Lock()
	now := c.now()
	e := c.entries[key]
	mine := e == nil || e.expired(now)
	if mine {
		for other, e := range c.entries {
			if e.expired(now) {
				delete(c.entries, other)
			}
		}
		if len(c.entries) >= maxCached {
			c.mu.Unlock()
			return value, api.Errorf(api.Busy, "the console has had %d different requests within %s: try again", maxCached, cacheLife)
		}
		e = &entry{asked: now, life: life, done: make(chan struct{}), err: api.Errorf(api.Common, "the read has failed")}
		c.entries[key] = e
	}
	c.mu.Unlock()
	if mine {
		defer close(e.done)
		// Others wait for this read, so it outlives a browser that goes away.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pageTimeout)
		defer cancel()
		value, err = fetch(ctx)
		e.value, e.err = value, err
		return value, err
	}
	select {
	case <-e.done:
		value, _ = e.value.(T)
		return value, e.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

// read is a shared read from the keepers. Without a leader it asks the keeper that gave the stale view.
// A page sees the answer anew as soon as version changes.
func read[T any](r *request, name string, in any, version ...any) (T, error) {
	return readFor[T](r, cacheLife, name, in, version...)
}

// readFor is read for an answer that is shared for another time.
func readFor[T any](r *request, life time.Duration, name string, in any, version ...any) (T, error) {
	body, err := json.Marshal(in)
	if err != nil {
		return *new(T), fmt.Errorf("%s: encode the request: %w", name, err)
	}
	key := fmt.Sprintf("%s %t %q %s %v", name, r.led, r.staleAt, body, version)
	return shared(r.ctx, r.cache, key, life, func(ctx context.Context) (out T, err error) {
		switch {
		case r.led:
			err = r.cfg.Source.Read(ctx, name, in, &out)
		case r.staleAt != "":
			_, err = r.cfg.Source.ReadStale(ctx, r.staleAt, name, in, &out)
		default:
			err = r.needLeader()
		}
		return out, err
	})
}

// readNow asks the leader, past the cache. Plans use it.
func readNow[T any](r *request, name string, in any) (out T, err error) {
	if err := r.needLeader(); err != nil {
		return out, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.cfg.Timeout)
	defer cancel()
	err = r.cfg.Source.Read(ctx, name, in, &out)
	return out, err
}

func (s *snapshot) needLeader() error {
	if s.led {
		return nil
	}
	return api.Errorf(api.NoLeader, "this needs a leading keeper: %s", s.Problem)
}
