package retry

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// Store repeats each operation until it works, or has failed for the whole limit. From then on, Store repeats nothing,
// so its callers' own retries do not multiply the limit.
type Store struct {
	store.Store
	limit time.Duration

	mu       sync.Mutex
	answered bool      // an operation has worked
	waiting  []*outage // oldest first
	spent    bool
}

// outage is one operation's series of failures.
type outage struct {
	since time.Time
	cause error
}

// NewStore wraps s. Closing the result closes s.
func NewStore(s store.Store, limit time.Duration) *Store { return &Store{Store: s, limit: limit} }

// Unwrap returns the storage that does not wait.
func (s *Store) Unwrap() store.Store { return s.Store }

// Waiting returns the start and the last error of the longest present wait. The error is nil if nothing waits.
func (s *Store) Waiting() (since time.Time, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) == 0 {
		return time.Time{}, nil
	}
	return s.waiting[0].since, s.waiting[0].cause
}

// passing reports whether err may end by itself. A missing bucket or directory is a wrong name, unless it was there before.
func (s *Store) passing(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered = s.answered || err == nil
	lostMount := []error{syscall.EIO, syscall.ESTALE, syscall.ENOTCONN, syscall.ETIMEDOUT, syscall.EHOSTDOWN}
	return errors.Is(err, store.ErrUnavailable) || s.answered && errors.Is(err, store.ErrNoBucket) ||
		slices.ContainsFunc(lostMount, func(target error) bool { return errors.Is(err, target) })
}

// gaveUp words the last error of an outage that outlasted the limit.
func (s *Store) gaveUp(err error) error {
	if !errors.Is(err, store.ErrUnavailable) {
		err = fmt.Errorf("%w: %v", store.ErrUnavailable, err)
	}
	return fmt.Errorf("gave up after a wait of %s: %w", s.limit, err)
}

// endure records a failure, and reports whether another attempt may follow.
func (s *Store) endure(o *outage, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o.cause == nil {
		s.waiting = append(s.waiting, o)
	}
	o.cause, s.spent = err, s.spent || time.Since(o.since) >= s.limit
	return !s.spent
}

func (s *Store) forget(o *outage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = slices.DeleteFunc(s.waiting, func(other *outage) bool { return other == o })
}

// Put repeats a write only if r can seek.
func (s *Store) Put(ctx context.Context, key string, r io.Reader) error {
	body, repeatable := r.(io.ReadSeeker)
	if !repeatable {
		return s.Store.Put(ctx, key, r)
	}
	start, err := body.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	return s.persist(ctx, func() error {
		if _, err := body.Seek(start, io.SeekStart); err != nil {
			return err
		}
		return s.Store.Put(ctx, key, body)
	})
}

// List implements store.Store.
func (s *Store) List(ctx context.Context, dir string) (objects []store.Object, err error) {
	err = s.persist(ctx, func() (err error) {
		objects, err = s.Store.List(store.CallerRepeats(ctx, s.limit), dir)
		return err
	})
	return objects, err
}

// Delete implements store.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	return s.persist(ctx, func() error { return s.Store.Delete(ctx, key) })
}

// Get returns a reader that continues after an outage in the middle of the object.
func (s *Store) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	ctx = store.CallerRepeats(ctx, s.limit)
	d := &download{ctx: ctx, from: s, key: key}
	if err := s.persist(ctx, func() (err error) {
		d.body, err = s.Store.Get(ctx, key)
		return err
	}); err != nil {
		return nil, err
	}
	return d, nil
}

// download reads one object over as many connections as it takes.
type download struct {
	ctx    context.Context
	from   *Store
	key    string
	body   io.ReadCloser // nil after a failure
	offset int64
	sum    uint32 // of the bytes before offset
}

func (d *download) Read(p []byte) (n int, err error) {
	var changed bool
	err = d.from.persist(d.ctx, func() (err error) {
		if d.body == nil {
			if changed, err = d.reopen(); changed || err != nil {
				return err
			}
		}
		n, err = d.body.Read(p)
		if d.from.passing(err) {
			_ = d.Close() // broken already
			if n > 0 {
				return nil
			}
		}
		return err
	})
	if changed { // a mark was renewed, or a segment merged: that is no damage
		return 0, fmt.Errorf("read %s in %s: %w: the object was replaced during an outage", d.key, d.from, store.ErrUnavailable)
	}
	d.offset, d.sum = d.offset+int64(n), crc32.Update(d.sum, crc32.IEEETable, p[:n])
	return n, err
}

// reopen reads up to the offset again. A range would not work on a storage that decrypts.
func (d *download) reopen() (changed bool, _ error) {
	body, err := d.from.Store.Get(d.ctx, d.key)
	if errors.Is(err, store.ErrNotFound) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	sum := crc32.NewIEEE()
	_, err = io.CopyN(sum, body, d.offset)
	if err == nil && sum.Sum32() == d.sum {
		d.body = body
		return false, nil
	}
	_ = body.Close() // only read
	if err == nil || err == io.EOF {
		return true, nil
	}
	return false, err
}

func (d *download) Close() error {
	body := d.body
	d.body = nil
	if body == nil {
		return nil
	}
	return body.Close()
}
