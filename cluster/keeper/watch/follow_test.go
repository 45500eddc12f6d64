package watch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// changeStore has changes and nothing else.
type changeStore struct {
	feature.Store
	lost error // Stale's

	mu      sync.Mutex
	reads   int
	changes []*fsm.Changes // of the indexes from 1
	more    chan struct{}
}

func newChangeStore(changes ...*fsm.Changes) *changeStore {
	return &changeStore{changes: changes, more: make(chan struct{})}
}

func (s *changeStore) add(rows ...fsm.Change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes = append(s.changes, &fsm.Changes{Index: uint64(len(s.changes) + 1), Rows: rows})
	close(s.more)
	s.more = make(chan struct{})
}

func (s *changeStore) Stale(context.Context, time.Duration) (*fsm.State, time.Duration, error) {
	return nil, 0, s.lost
}

func (s *changeStore) Changes(after uint64, into []*fsm.Changes) ([]*fsm.Changes, uint64, <-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
	if after >= uint64(len(s.changes)) {
		return into, uint64(len(s.changes)), s.more, nil
	}
	n := min(cap(into), len(s.changes)-int(after))
	return append(into, s.changes[after:int(after)+n]...), after + uint64(n), s.more, nil
}

// listener is a watcher's connection.
type listener struct {
	t    *testing.T
	deaf func() bool               // to an offer; nil: never
	line func(api.WatchLine) error // its error ends the connection
	err  error
}

func (l *listener) Send(part []byte) error {
	if len(part) > watchPart+3000 {
		l.t.Errorf("a part of %d bytes", len(part))
	}
	lines, err := api.DecodeWatch(part)
	for _, line := range lines {
		if l.err == nil {
			l.err = l.line(line)
		}
	}
	return errors.Join(err, l.err)
}

func (l *listener) Offer(part []byte) bool {
	return (l.deaf == nil || !l.deaf()) && l.Send(part) == nil
}

func sectionOf(id string, size int) fsm.Change {
	return fsm.Change{Row: &fsm.Section{ID: id, Data: make([]byte, size)}}
}

// TestWatchInParts: many large entries come in parts of bounded size, none missing.
func TestWatchInParts(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		all := make([]*fsm.Changes, 300)
		for i := range all {
			all[i] = &fsm.Changes{Index: uint64(i + 1), Rows: []fsm.Change{sectionOf("i", 1500)}}
		}
		next := uint64(1)
		err := newWatches(newChangeStore(all...)).follow(within(t), filter{}, 0, &listener{t: t, line: func(line api.WatchLine) error {
			if line.Index != next {
				t.Errorf("%d came, want %d", line.Index, next)
			}
			if next++; next > uint64(len(all)) {
				return errSeen
			}
			return nil
		}})
		if !errors.Is(err, errSeen) {
			t.Errorf("ended before %d: %v", next, err)
		}
	})
}

// TestWatchTellsOfWhatFollowsAnEvent: an index at which nothing was wanted is told
// also when it was read together with one that was.
func TestWatchTellsOfWhatFollowsAnEvent(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		store := newChangeStore()
		store.add(sectionOf("i", 0))
		store.add(sectionOf("x", 0))
		var told []uint64
		ctx, cancel := context.WithCancel(within(t))
		err := newWatches(store).follow(ctx, filter{prefix: "i"}, 0, &listener{t: t, line: func(line api.WatchLine) error {
			told = append(told, line.Index)
			if line.Index == 2 {
				cancel()
			}
			return nil
		}})
		if !errors.Is(err, context.Canceled) || !slices.Equal(told, []uint64{1, 2}) {
			t.Errorf("told of %v: %v", told, err)
		}
	})
}

// TestFanout: watches come and go, some are slow again and again, the reader is often the
// first to go; each still gets what it wants, once and in order.
func TestFanout(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const watchers, entries = 40, 400
		const before = 7 // the first watches begin
		store := newChangeStore()
		for n := range uint64(before) {
			store.add(sectionOf(idAt(n+1), 200))
		}
		ws := newWatches(store)
		var following sync.WaitGroup
		for i := range watchers {
			ids := []string{"a", "b"}[i%2]
			var got []uint64
			asked := 0
			last := uint64(entries - i*entries/watchers/2) // after which this one has enough
			to := &listener{t: t, line: func(line api.WatchLine) error {
				if len(line.Events) == 0 {
					return nil
				}
				got = append(got, line.Index)
				if line.Index >= last {
					return errSeen
				}
				return nil
			}}
			if i%3 == 0 {
				to.deaf = func() bool { asked++; return asked%5 == 0 }
			}
			following.Go(func() {
				after := uint64(i % (before + 1))
				err := ws.follow(within(t), filter{prefix: ids}, after, to)
				var want []uint64
				for n := after + 1; len(want) == 0 || want[len(want)-1] < last; n++ {
					if idAt(n) == ids {
						want = append(want, n)
					}
				}
				if !errors.Is(err, errSeen) || !slices.Equal(got, want) {
					t.Errorf("watcher %d: %v, got\n%v, want\n%v", i, err, got, want)
				}
			})
		}
		for n := uint64(before); n < entries+3; n++ {
			store.add(sectionOf(idAt(n+1), 200))
		}
		following.Wait()
		for _, c := range ws.fanouts {
			if len(c.members) != 0 || c.reader != nil {
				t.Errorf("%d watches are still in a fanout, reader %v", len(c.members), c.reader)
			}
		}
	})
}

// idAt is the section that an entry of TestFanout writes.
func idAt(index uint64) string { return []string{"a", "b", "b"}[index%3] }

// TestFanoutWithoutLeader: the watches end when the keeper has not heard a leader.
func TestFanoutWithoutLeader(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		store := newChangeStore()
		store.lost = api.ErrNotReady
		ws := newWatches(store)
		var following sync.WaitGroup
		for range 5 {
			following.Go(func() {
				if err := ws.follow(within(t), filter{}, 0, &listener{t: t}); !errors.Is(err, api.ErrNotReady) {
					t.Errorf("ended with %v", err)
				}
			})
		}
		following.Wait()
	})
}

// TestFanoutAheadOfTheChanges: a watch that begins at an index without changes does not
// keep others out, who would ask again and again.
func TestFanoutAheadOfTheChanges(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		store := newChangeStore()
		ws := newWatches(store)
		ws.fanouts = ws.fanouts[:1]
		ctx, cancel := context.WithCancel(within(t))
		var following sync.WaitGroup
		for _, after := range []uint64{9, 0, 9, 0} {
			following.Go(func() {
				_ = ws.follow(ctx, filter{}, after, &listener{t: t, line: func(api.WatchLine) error { return nil }})
			})
		}
		there := func() int {
			ws.fanouts[0].mu.Lock()
			defer ws.fanouts[0].mu.Unlock()
			return len(ws.fanouts[0].members)
		}
		for there() < 4 && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
		cancel()
		following.Wait()
		if store.reads > 30 {
			t.Errorf("the changes were read %d times for four watches", store.reads)
		}
	})
}
