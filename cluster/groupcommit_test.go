package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestPackEntries: a round becomes few entries, none of which writes a section twice,
// and the writes of a section keep their order.
func TestPackEntries(t *testing.T) {
	proposals := func(size int, rows ...[]uint64) (round []*proposal) {
		for _, r := range rows {
			round = append(round, &proposal{entry: make([]byte, size), rows: r})
		}
		return round
	}
	a, b, both := []uint64{1}, []uint64{2}, []uint64{1, 2}
	tests := []struct {
		name  string
		round []*proposal
		limit int
		want  [][]int // places in the round
	}{
		{"one", proposals(9, a), 8, [][]int{{0}}},
		{"different ones", proposals(9, a, b, nil), 8, [][]int{{0, 1, 2}}},
		{"the same three times", proposals(9, a, a, b, a), 8, [][]int{{0, 2}, {1}, {3}}},
		{"two at once", proposals(9, a, both, b, a), 8, [][]int{{0}, {1}, {2, 3}}},
		{"more than the limit", proposals(9, a, b, nil, nil), 2, [][]int{{0, 1}, {2, 3}}},
		{"large ones", proposals(fsm.MaxEntry/2, a, b, nil), 8, [][]int{{0}, {1}, {2}}},
	}
	for _, test := range tests {
		var got [][]int
		for _, entry := range packEntries(test.round, test.limit) {
			var places []int
			for _, p := range entry {
				places = append(places, slices.Index(test.round, p))
			}
			got = append(got, places)
		}
		if !slices.EqualFunc(got, test.want, slices.Equal) {
			t.Errorf("%s: %v, want %v", test.name, got, test.want)
		}
	}
}

// once has a command with a session committed by whoever leads: an election may come
// between.
func once(t *testing.T, nodes []*Node, h fsm.Header, c fsm.Command) (result fsm.Result) {
	eventually(t, "a write", func() bool {
		return slices.ContainsFunc(nodes, func(n *Node) bool {
			r, err := n.Propose(t.Context(), h, c)
			result = r
			return err == nil
		})
	})
	return result
}

// TestWritersShareEntries: many writers need far fewer entries than commands, every
// answer is its writer's own, and all keepers have all of it.
func TestWritersShareEntries(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		nodes := f.group(3)
		leader := f.leader(nodes...)
		before := leader.raft.LastIndex()
		const writers, each = 64, 20
		var wg sync.WaitGroup
		for w := range writers {
			wg.Go(func() {
				h := fsm.Header{Session: fmt.Sprint("s", w)}
				for i := range each {
					h.Seq, h.Acked = uint64(i+1), uint64(i)
					r := once(t, nodes, h, &fsm.PutSection{ID: "test", Section: fmt.Sprint(w), Data: []byte{byte(i)}})
					if r.Code != 0 || string(r.Data) != fmt.Sprint(i+1) {
						t.Errorf("writer %d, write %d: %+v", w, i, r)
						return
					}
				}
			})
		}
		wg.Wait()
		if entries := leader.raft.LastIndex() - before; entries > writers*each/2 {
			t.Errorf("%d commands took %d entries", writers*each, entries)
		}
		for _, n := range nodes {
			f.eventually(n.cfg.Name+" has all", func() bool {
				for w := range writers {
					if s := n.State().Section("test", fmt.Sprint(w)); s == nil || s.Version != each || s.Data[0] != each-1 {
						return false
					}
				}
				return true
			})
		}
	})
}

// TestOneSectionManyWriters: compare-and-set by many on one section: each version is
// won once, though their commands wait together.
func TestOneSectionManyWriters(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		nodes := f.group(3)
		indexes := make(chan uint64, 256)
		var wg sync.WaitGroup
		for w := range 16 {
			wg.Go(func() {
				for i := range uint64(10) {
					h := fsm.Header{Session: fmt.Sprint("s", w), Seq: i + 1, Acked: i}
					indexes <- once(t, nodes, h, &fsm.PutSection{ID: "test", Section: "hot"}).Index
				}
			})
		}
		wg.Wait()
		close(indexes)
		seen := map[uint64]bool{}
		for i := range indexes {
			if seen[i] {
				t.Errorf("two writes of one section have the index %d", i)
			}
			seen[i] = true
		}
		if v := f.leader(nodes...).State().Section("test", "hot").Version; v != 160 {
			t.Errorf("version %d after 160 writes", v)
		}
	})
}

// TestLeaveGroupCommit: a command whose client gives up before a round took it never
// happens, and says so.
func TestLeaveGroupCommit(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		n := f.mustOpen(f.config("k1", 1))
		f.ready(n)
		n.shared.mu.Lock()
		n.shared.running = true // no round begins
		n.shared.mu.Unlock()
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := n.Propose(ctx, fsm.Header{}, &fsm.PutSection{ID: "test", Section: "gone"})
			done <- err
		}()
		f.eventually("it waits", func() bool {
			n.shared.mu.Lock()
			defer n.shared.mu.Unlock()
			return len(n.shared.waiting) == 1
		})
		cancel()
		if err := <-done; !errors.Is(err, api.ErrCancelled) {
			t.Errorf("given up before a round: %v", err)
		}
		n.shared.mu.Lock()
		n.shared.running = false
		waiting, bytes := len(n.shared.waiting), n.shared.bytes
		n.shared.mu.Unlock()
		if waiting != 0 || bytes != 0 {
			t.Errorf("%d commands of %d bytes are left", waiting, bytes)
		}
		f.mustPut("a", "1")
		if n.State().Section("test", "gone") != nil {
			t.Error("it happened")
		}
	})
}

// TestWaitingIsBounded: what does not fit is refused at once.
func TestWaitingIsBounded(t *testing.T) {
	g := &groupCommit{running: true, bytes: maxWaiting - 5}
	if _, err := g.join(&proposal{entry: make([]byte, 6)}); !errors.Is(err, api.ErrBusy) {
		t.Errorf("got %v", err)
	}
	if start, err := g.join(&proposal{entry: make([]byte, 5)}); err != nil || start {
		t.Errorf("what fits: %v, %v", start, err)
	}
}

// TestSweep: what waits too long is told so, whether a round took it or not, and a
// stopped node leaves nobody waiting.
func TestSweep(t *testing.T) {
	never, unknown := errors.New("never"), errors.New("unknown")
	g := &groupCommit{}
	join := func() *proposal {
		p := &proposal{entry: make([]byte, 9), answer: make(chan answer, 1)}
		if _, err := g.join(p); err != nil {
			t.Fatal(err)
		}
		return p
	}
	told := func(p *proposal) error {
		select {
		case a := <-p.answer:
			return a.err
		default:
			return nil
		}
	}
	taken := join()
	if round := g.take(); len(round) != 1 {
		t.Fatalf("a round of %d", len(round))
	}
	waits := join()
	g.sweep(2, never, unknown)
	g.sweep(2, never, unknown)
	late := join()
	if told(taken) != nil || told(waits) != nil {
		t.Error("given up too early")
	}
	g.sweep(2, never, unknown)
	if a, b := told(taken), told(waits); a != unknown || b != never {
		t.Errorf("taken by a round: %v, not taken: %v", a, b)
	}
	taken.end(answer{}) // its outcome comes after all: nobody waits for it
	if told(late) != nil || g.bytes != 9 {
		t.Errorf("the one that came later was given up, or %d bytes wait", g.bytes)
	}
	g.stop(never, unknown)
	if err := told(late); err != never {
		t.Errorf("the node stopped: %v", err)
	}
	if _, err := g.join(&proposal{}); err != never || g.bytes != 0 {
		t.Errorf("to a stopped node: %v, %d bytes wait", err, g.bytes)
	}
}

// TestLinger: a round waits for the clients of the one before it, as long as they come.
func TestLinger(t *testing.T) {
	g := &groupCommit{}
	join := func(n int) {
		for range n {
			if _, err := g.join(&proposal{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	isFull := func(c <-chan struct{}) bool {
		select {
		case <-c:
			return true
		default:
			return false
		}
	}
	if g.expect(1) != nil {
		t.Error("a lone client waits for itself")
	}
	join(3)
	all := g.expect(4)
	join(3)
	if isFull(all) {
		t.Error("one of four is not back, and they are all here")
	}
	join(1)
	if !isFull(all) {
		t.Error("they are all here")
	}
	join(1) // one more does no harm
	g.lingered()
	g.take()
	if g.expect(4) == nil {
		t.Error("they came, and are not waited for")
	}
	for _, skipped := range []int{1, 2, 4} {
		join(1)
		g.lingered()
		for range skipped {
			if g.expect(4) != nil {
				t.Fatalf("one of four came, and they are waited for within %d rounds", skipped)
			}
		}
		if g.expect(4) == nil {
			t.Fatalf("they are not waited for after %d rounds", skipped)
		}
	}
	join(4)
	g.lingered()
	if g.expect(4) == nil {
		t.Error("they came again, and are not waited for")
	}
}
