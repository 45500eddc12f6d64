package cluster

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// gatedLog is a log whose writes wait for a gate.
type gatedLog struct {
	*raft.InmemStore
	open chan struct{} // closed: writes go on
	err  error         // what they end with

	mu     sync.Mutex
	writes [][]uint64 // indexes
}

func (g *gatedLog) StoreLogs(logs []*raft.Log) error {
	<-g.open
	if g.err != nil {
		return g.err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.writes = append(g.writes, nil)
	for _, l := range logs {
		g.writes[len(g.writes)-1] = append(g.writes[len(g.writes)-1], l.Index)
	}
	return g.InmemStore.StoreLogs(logs)
}

func gatedBehind(t *testing.T) (*writeBehind, *gatedLog, *atomic.Bool) {
	g := &gatedLog{InmemStore: raft.NewInmemStore(), open: make(chan struct{})}
	leads, dead := new(atomic.Bool), make(chan struct{})
	leads.Store(true)
	w := newWriteBehind(g, leads.Load, dead)
	t.Cleanup(func() { close(dead); w.writer.Wait() })
	return w, g, leads
}

func commands(indexes ...uint64) (logs []*raft.Log) {
	for _, i := range indexes {
		logs = append(logs, &raft.Log{Index: i, Term: 1, Type: raft.LogCommand, Data: []byte{byte(i)}})
	}
	return logs
}

func mustStore(t *testing.T, w *writeBehind, logs []*raft.Log) {
	t.Helper()
	if err := w.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
}

// A leader's entries can be sent before they are stored, but a follower's answer does not
// count before. What comes during a write shares the next one.
func TestWriteBehind(t *testing.T) {
	w, g, _ := gatedBehind(t)
	for i := range uint64(3) {
		mustStore(t, w, commands(i+1))
	}
	var l raft.Log
	if err := w.GetLog(2, &l); err != nil || l.Data[0] != 2 {
		t.Errorf("an entry that is not stored yet: %+v, %v", l, err)
	}
	stop := make(chan struct{})
	close(stop)
	answered := func(entries []*raft.Log) bool {
		return w.storedHere(&raft.AppendEntriesRequest{Entries: entries}, &raft.AppendEntriesResponse{Success: true}, stop)
	}
	if answered(commands(1, 2)) {
		t.Error("a follower's answer counts before the entry is stored here")
	}
	if !answered(nil) {
		t.Error("a heartbeat's answer waits for the disk")
	}
	close(g.open)
	if !w.await(3, nil) || !answered(commands(1, 2)) {
		t.Error("the entries are not stored")
	}
	if len(g.writes) > 2 || !slices.Equal(slices.Concat(g.writes...), []uint64{1, 2, 3}) {
		t.Errorf("writes of the entries %v", g.writes)
	}
}

// Whoever answers for what it has, or decides alone, waits until all of it is stored.
func TestWriteBehindWaits(t *testing.T) {
	for name, do := range map[string]func(w *writeBehind, leads *atomic.Bool) error{
		"a follower stores":             func(w *writeBehind, leads *atomic.Bool) error { leads.Store(false); return w.StoreLogs(commands(3)) },
		"a follower compares":           func(w *writeBehind, leads *atomic.Bool) error { leads.Store(false); return w.GetLog(2, new(raft.Log)) },
		"a follower takes entries back": func(w *writeBehind, leads *atomic.Bool) error { leads.Store(false); return w.DeleteRange(2, 2) },
		"the voters change": func(w *writeBehind, _ *atomic.Bool) error {
			return w.StoreLogs([]*raft.Log{{Index: 3, Term: 1, Type: raft.LogConfiguration}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				w, g, leads := gatedBehind(t)
				mustStore(t, w, commands(1, 2))
				done := make(chan error, 1)
				go func() { done <- do(w, leads) }()
				synctest.Wait()
				select {
				case err := <-done:
					t.Errorf("it did not wait: %v", err)
					done <- nil
				default:
				}
				close(g.open)
				if err := <-done; err != nil {
					t.Error(err)
				}
				if len(g.writes) == 0 || !slices.Equal(g.writes[0], []uint64{1, 2}) {
					t.Errorf("writes of the entries %v", g.writes)
				}
			})
		})
	}
}

// After a write that failed nothing is stored: it would leave a gap, and the log before it
// would be taken for one that a snapshot has replaced.
func TestWriteBehindFails(t *testing.T) {
	w, g, leads := gatedBehind(t)
	mustStore(t, w, commands(1))
	g.err = errDisk
	close(g.open)
	if w.await(1, nil) {
		t.Error("an entry that could not be written counts as stored")
	}
	for _, lead := range []bool{true, false} {
		leads.Store(lead)
		if err := w.StoreLogs(commands(2)); !errors.Is(err, ErrStore) {
			t.Errorf("an entry after it: %v", err)
		}
	}
}

// The followers have an entry while the leader's disk still writes it, and it is not
// committed before that has ended.
func TestNothingCommittedAheadOfTheLeadersDisk(t *testing.T) { overStores(t, committedAfterDisk) }

// slowStore writes no entries while busy is full.
type slowStore struct {
	logStore
	busy chan struct{}
}

func (s *slowStore) StoreLogs(logs []*raft.Log) error {
	s.busy <- struct{}{}
	defer func() { <-s.busy }()
	return s.logStore.StoreLogs(logs)
}

func committedAfterDisk(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, stores := newCalmFleet(t, noElection), make(map[string]*slowStore)
		f.setup = func(name string, c *Config) {
			c.wrapStore = func(s logStore) logStore {
				stores[name] = &slowStore{logStore: s, busy: make(chan struct{}, 1)}
				return stores[name]
			}
		}
		nodes := f.group(3)
		leader := f.leader(nodes...)
		f.mustPut("a", "1")

		disk := stores[leader.cfg.Name].busy
		disk <- struct{}{}
		stored, err := leader.stores.log.LastIndex()
		if err != nil {
			t.Error(err)
		}
		written := make(chan error, 1)
		go func() { _, err := put(t.Context(), leader, "b", "1"); written <- err }()
		rest := others(nodes, leader)
		func() {
			defer func() { <-disk }()
			f.eventually("the followers have it", func() bool { return rest[0].raft.LastIndex() > stored && rest[1].raft.LastIndex() > stored })
			for _, n := range nodes {
				if at := n.raft.CommitIndex(); at > stored {
					t.Errorf("%s: entry %d is committed, and the leader may lose it", n.cfg.Name, at)
				}
			}
		}()
		if err := <-written; err != nil {
			t.Errorf("the write: %v", err)
		}
	})
}
