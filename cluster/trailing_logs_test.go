package cluster

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// slowLink is a link of so many bytes a second, both ways together.
type slowLink struct {
	rate    int
	carried atomic.Int64
}

type slowConn struct {
	net.Conn
	link *slowLink
}

func (c slowConn) Write(p []byte) (int, error) {
	sent := 0
	for sent < len(p) {
		part := p[sent:min(sent+64<<10, len(p))]
		n, err := c.Conn.Write(part)
		sent += n
		c.link.carried.Add(int64(n))
		if err != nil {
			return sent, err
		}
		time.Sleep(time.Duration(n) * time.Second / time.Duration(c.link.rate)) // the link's own time
	}
	return sent, nil
}

// A follower behind a slow link gets a large snapshot, although entries come
// and snapshots are taken all the time, and although it is killed in the middle.
func TestSlowFollowerLargeSnapshot(t *testing.T) {
	if testing.Short() {
		t.Skip("sends a snapshot of 13 MiB: runs without -short")
	}
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		const sections, size = 26, 500 << 10 // 13 MiB
		f.dir = f.groupDir
		join := f.reserve("k1", "k2", "k3")
		link := &slowLink{rate: 12 << 20}
		f.setup = func(_ string, c *Config) {
			c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs = 100, 300*time.Millisecond, 20
			c.Timing.Heartbeat, c.Timing.Election, c.Timing.Lease, c.DiskTimeout = 2*time.Second, 2*time.Second, 2*time.Second, 10*time.Second // no term ends during the transfer
			c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := simnet.Dial(ctx, address)
				if err == nil && address == join[2] {
					conn = slowConn{conn, link}
				}
				return conn, err
			}
		}
		var nodes []*Node
		for _, name := range []string{"k1", "k2"} {
			nodes = append(nodes, f.mustOpen(f.config(name, 2, join[:2]...)))
		}
		f.ready(nodes...)
		value := strings.Repeat("x", size)
		for i := range sections {
			f.mustPut(fmt.Sprint(i), value)
		}
		for i := range 100 { // the large entries are in a snapshot, not in the log
			f.mustPut("counter", fmt.Sprint(i))
		}
		leader := f.leader(nodes...)
		f.eventually("a snapshot", func() bool { return firstIndex(t, leader) > sections })
		slow := f.mustOpen(f.config("k3", 0, join[:2]...))

		ctx, stop := context.WithCancel(t.Context())
		var acked, longest atomic.Int64
		var writer sync.WaitGroup
		writer.Go(func() {
			for ctx.Err() == nil {
				start := time.Now()
				for _, n := range nodes {
					if _, err := put(ctx, n, "counter", fmt.Sprint(acked.Load())); err == nil {
						acked.Add(1)
						longest.Store(max(longest.Load(), int64(time.Since(start))))
					}
				}
				pause(ctx, 2*time.Millisecond)
			}
		})
		f.eventually("a third of the snapshot is there", func() bool { return link.carried.Load() > sections*size/3 })
		f.crash(slow)
		slow = f.restart(slow)
		patiently := testkit.Patience(4 * patience).Eventually
		patiently(t, "the follower has a snapshot", func() bool { return get(slow.State(), "0") != "" })
		for range 3 { // without retained entries, each round would take another snapshot
			last := max(nodes[0].raft.LastIndex(), nodes[1].raft.LastIndex())
			patiently(t, "the follower has caught up", func() bool { return slow.raft.AppliedIndex() > last })
		}
		stop()
		writer.Wait()
		t.Logf("%d writes were acknowledged meanwhile, the slowest after %v; %d MiB were sent for a state of %d MiB",
			acked.Load(), time.Duration(longest.Load()).Round(time.Millisecond), link.carried.Load()>>20, sections*size>>20)
		if acked.Load() < 40 {
			t.Error("the group did not serve meanwhile")
		}
		if sent := link.carried.Load(); sent > 3*sections*size {
			t.Errorf("%d MiB were sent: one snapshot after another", sent>>20)
		}
		f.eventually("all are the same", func() bool { return slow.State().Hash() == f.leader(nodes...).State().Hash() })
	})
}

func TestRetained(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		store := raft.NewInmemStore()
		r := &retained{LogStore: store}
		for i := uint64(1); i <= 100; i++ {
			if err := store.StoreLog(&raft.Log{Index: i}); err != nil {
				t.Fatal(err)
			}
		}
		first := func(last, want uint64) {
			t.Helper()
			from, _ := store.FirstIndex()
			if err := r.DeleteRange(from, last); err != nil {
				t.Fatal(err)
			}
			if got, _ := store.FirstIndex(); got != want {
				t.Errorf("after deleting up to %d the log begins at %d, want %d", last, got, want)
			}
		}
		first(10, 11)
		a, b := r.sending("a", 20), r.sending("b", 30)
		first(50, 20) // a needs 21, and 20 as the one before
		first(50, 20)
		a(errCut)
		first(50, 30)
		b(nil) // it arrived, what follows is being sent
		first(50, 30)
		if err := r.DeleteRange(40, 100); err != nil {
			t.Fatal(err)
		}
		if last, _ := store.LastIndex(); last != 39 {
			t.Errorf("another leader has other entries from 40 on, and the log ends at %d", last)
		}
		if got := r.limit(50, time.Now().Add(2*catchUpTime)); got != 50 {
			t.Errorf("entries are kept permanently: up to %d can be deleted", got)
		}
		r.sending("c", 30)
		if last := uint64(30 + maxRetained); r.limit(last, time.Now()) != last {
			t.Error("more than the most is kept")
		}
	})
}

// countedDeletes is a log store that notes how many entries are deleted at once.
type countedDeletes struct {
	raft.LogStore
	largest uint64
}

func (c *countedDeletes) DeleteRange(first, last uint64) error {
	c.largest = max(c.largest, last-first+1)
	return c.LogStore.DeleteRange(first, last)
}

// TestCompactionInPieces: new entries wait for a piece of a compaction, not for
// all of it. A conflict at the end goes at once.
func TestCompactionInPieces(t *testing.T) {
	store := &countedDeletes{LogStore: raft.NewInmemStore()}
	r := &retained{LogStore: store}
	const entries = 5*deletePiece + 10
	for i := uint64(1); i <= entries; i++ {
		if err := store.StoreLog(&raft.Log{Index: i}); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.DeleteRange(1, 3*deletePiece+7); err != nil {
		t.Fatal(err)
	}
	if first, _ := store.FirstIndex(); first != 3*deletePiece+8 || store.largest != deletePiece {
		t.Errorf("the log begins at %d, and %d entries were deleted at once", first, store.largest)
	}
	if err := r.DeleteRange(3*deletePiece+9, entries); err != nil {
		t.Fatal(err)
	}
	if last, _ := store.LastIndex(); last != 3*deletePiece+8 || store.largest != 2*deletePiece+2 {
		t.Errorf("the log ends at %d, and %d entries were deleted at once", last, store.largest)
	}
}
