package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// changed is what one put of a section changes.
func changed(index uint64) []fsm.Change {
	return []fsm.Change{{Row: &fsm.Section{ID: fmt.Sprint(index), Index: index}}}
}

func TestHistoryReadsFromEveryIndex(t *testing.T) {
	h := newHistory()
	h.maxEntries = 100
	var last uint64
	for i := uint64(1); i <= 1000; i++ { // every third index has changes
		last = i
		if i%3 == 0 {
			h.add(i, changed(i))
		} else {
			h.add(i, nil)
		}
	}
	if h.start != 699 || len(h.kept)-h.first != 100 {
		t.Fatalf("after %d there are %d entries, want 100 after 699", h.start, len(h.kept)-h.first)
	}
	into := make([]*fsm.Changes, 0, 7)
	for after := uint64(0); after <= last+1; after++ {
		at, want := after, after/3*3+3
		for at < last {
			got, upTo, _, err := h.since(at, into)
			if after < 699 {
				if !errors.Is(err, api.ErrCompacted) {
					t.Fatalf("after %d: %v", after, err)
				}
				break
			}
			if err != nil || upTo <= at {
				t.Fatalf("after %d: up to %d, %v", at, upTo, err)
			}
			for _, c := range got {
				if c.Index != want {
					t.Fatalf("after %d came %d, want %d", after, c.Index, want)
				}
				want += 3
			}
			at = upTo
		}
		if after >= 699 && after < last && want != 1002 {
			t.Fatalf("after %d the last was %d", after, want-3)
		}
	}
	if got, upTo, _, err := h.since(last+5, into); len(got) != 0 || upTo != last || err != nil {
		t.Errorf("ahead of what is applied: %d entries up to %d, %v", len(got), upTo, err)
	}
	if got, upTo, _, err := h.since(800, nil); len(got) != 0 || upTo != 800 || err != nil {
		t.Errorf("without room: %d entries up to %d, %v", len(got), upTo, err)
	}
}

func TestHistoryIsBoundedInBytes(t *testing.T) {
	h := newHistory()
	h.maxBytes = 1 << 20
	for i := uint64(1); i <= 500; i++ {
		h.add(i, []fsm.Change{{Row: &fsm.Section{Data: make([]byte, 10<<10)}}})
	}
	if n := len(h.kept) - h.first; h.bytes > h.maxBytes || n < 30 || n > 40 || h.start != 500-uint64(n) {
		t.Errorf("%d entries of %d bytes after %d", n, h.bytes, h.start)
	}
	h.reset(900)
	if _, _, _, err := h.since(899, nil); !errors.Is(err, api.ErrCompacted) {
		t.Errorf("before a restored state: %v", err)
	}
	if _, upTo, _, err := h.since(900, nil); upTo != 900 || err != nil || h.bytes != 0 {
		t.Errorf("at a restored state: up to %d, %v; %d bytes", upTo, err, h.bytes)
	}
}

// TestHistoryWakesEveryReader has readers that must see all of what is added
// concurrently, in order.
func TestHistoryWakesEveryReader(t *testing.T) {
	const entries, readers = 3000, 20
	h := newHistory()
	ctx, cancel := context.WithCancel(t.Context())
	var waking, reading sync.WaitGroup
	waking.Go(func() { h.wakeReaders(ctx) })
	for range readers {
		reading.Go(func() {
			into := make([]*fsm.Changes, 0, 16)
			for at, want := uint64(0), uint64(1); want <= entries; {
				got, upTo, more, err := h.since(at, into)
				if err != nil {
					t.Error(err)
					return
				}
				for _, c := range got {
					if c.Index != want {
						t.Errorf("%d came, want %d", c.Index, want)
						return
					}
					want++
				}
				at = upTo
				if len(got) == 0 {
					<-more
				}
			}
		})
	}
	for i := uint64(1); i <= entries; i++ {
		h.add(i, changed(i))
		h.tell()
	}
	reading.Wait()
	cancel()
	waking.Wait()
}

func TestChangesOfANode(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		f.setup = func(_ string, c *Config) {
			c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs = 20, 20*time.Millisecond, 5
		}
		nodes := f.group(3)
		leader := f.leader(nodes...)
		written := f.mustPut("a", "1").Index
		for _, n := range nodes {
			f.eventually("the write is among the changes of "+n.cfg.Name, func() bool {
				got, _, _, err := n.Changes(written-1, make([]*fsm.Changes, 0, 1))
				if err != nil || len(got) == 0 {
					return false
				}
				row, ok := got[0].Rows[0].Row.(*fsm.Section)
				return ok && got[0].Index == written && row.Section == "a"
			})
		}
		behind := others(nodes, leader)[0]
		f.crash(behind)
		if _, _, _, err := behind.Changes(written, nil); err == nil {
			t.Error("a keeper that is closed still tells changes")
		}
		for i := range 100 {
			f.mustPut(fmt.Sprint(i), "v")
		}
		f.eventually("the log is cut", func() bool { return firstIndex(t, f.leader(others(nodes, behind)...)) > written+20 })
		behind = f.restart(behind)
		f.ready(behind)
		last := f.mustPut("a", "2").Index
		f.eventually("it catches up by snapshot", func() bool { return behind.State().Index() >= last })
		if _, _, _, err := behind.Changes(written, nil); !errors.Is(err, api.ErrCompacted) {
			t.Errorf("of the time before the snapshot: %v", err)
		}
		f.eventually("the newest write is among its changes", func() bool {
			got, _, _, err := behind.Changes(last-1, make([]*fsm.Changes, 0, 1))
			return err == nil && len(got) == 1 && got[0].Index == last
		})
	})
}
