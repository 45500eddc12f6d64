package ahead

import (
	"bytes"
	"context"
	"io"

	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	maxObjects = 16
	maxHead    = 4 << 20  // bytes of one object; the rest waits in its open connection
	maxBytes   = 24 << 20 // of all heads
)

// Store reads ahead along a list of objects. Other objects, and a second read of an object, come straight from the storage.
// Only one goroutine may get the listed objects.
type Store struct {
	store.Store
	ctx      context.Context
	expected []store.Object
	place    map[string]int // in expected, by key
	first    int            // the place of running[0]
	running  []*download
}

// download is an object that is fetched ahead of its reader: the first bytes in memory, and the open stream of the rest.
type download struct {
	cancel context.CancelFunc
	done   chan struct{} // guards the other fields
	head   bytes.Reader
	rest   io.ReadCloser // nil if the object could not be opened
	err    error         // that follows head
}

// New expects the reads in the given order, each key once. The caller must call Stop.
func New(ctx context.Context, from store.Store, expected []store.Object) *Store {
	s := &Store{Store: from, ctx: ctx, expected: expected, place: make(map[string]int, len(expected))}
	for i, o := range expected {
		s.place[o.Key] = i
	}
	return s
}

// Stop ends the downloads that nobody has asked for.
func (s *Store) Stop() { s.skipTo(len(s.expected)) }

func (s *Store) skipTo(place int) {
	skipped := s.running[:min(place-s.first, len(s.running))]
	for _, d := range skipped {
		d.cancel()
	}
	for _, d := range skipped {
		_ = d.Close() // nothing was read
	}
	s.first, s.running = place, s.running[len(skipped):]
}

// Get implements store.Store. A listed object is read under the context of New.
func (s *Store) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	place, ok := s.place[key]
	if !ok || place < s.first {
		return s.Store.Get(ctx, key)
	}
	s.skipTo(place)
	var held int64
	for i, o := range s.expected[place:min(place+maxObjects, len(s.expected))] {
		size := min(max(o.Size, 0)+1, maxHead) // one more byte finds the end
		if held += size; held > maxBytes {
			break
		}
		if i == len(s.running) {
			s.running = append(s.running, s.start(o.Key, size))
		}
	}
	d := s.running[0]
	s.first, s.running[0], s.running = place+1, nil, s.running[1:]
	<-d.done
	if d.rest == nil {
		d.cancel()
		return nil, d.err
	}
	return d, nil
}

// DeleteBatch serves store.DeleteAll.
func (s *Store) DeleteBatch(ctx context.Context, keys []string) error {
	return store.DeleteAll(ctx, s.Store, keys)
}

// ListDir serves store.ListDir.
func (s *Store) ListDir(ctx context.Context, dir string) ([]store.Object, []string, error) {
	return store.ListDir(ctx, s.Store, dir)
}

func (s *Store) start(key string, size int64) *download {
	ctx, cancel := context.WithCancel(s.ctx)
	d := &download{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(d.done)
		body, err := s.Store.Get(ctx, key)
		d.err = err
		if err != nil {
			return
		}
		head, filled := make([]byte, size), 0
		for n := 0; filled < len(head) && d.err == nil; filled += n {
			n, d.err = body.Read(head[filled:])
		}
		d.head.Reset(head[:filled])
		d.rest = body
	}()
	return d
}

func (d *download) Read(p []byte) (int, error) {
	switch {
	case d.head.Len() > 0:
		return d.head.Read(p)
	case d.err != nil:
		return 0, d.err
	}
	return d.rest.Read(p)
}

func (d *download) Close() error {
	defer d.cancel()
	<-d.done
	if d.rest == nil {
		return nil
	}
	return d.rest.Close()
}
