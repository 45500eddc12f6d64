//go:build !nohold

package gate

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// waitFor queues a statement. The channel gets its ticket, or nil.
func waitFor(ctx context.Context, g *Gate, need Need) <-chan *Ticket {
	got := make(chan *Ticket, 1)
	go func() {
		t, _ := g.AcquireFor(ctx, need)
		got <- t
	}()
	synctest.Wait()
	return got
}

func TestLetThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := leased(t)
		defer g.Close()
		if _, err := g.LetThrough(PassSingles); !errors.Is(err, ErrNoPassage) {
			t.Errorf("an open gate: %v", err)
		}
		stalling := acquire(t, g)
		stalling.Rest(false)
		g.Hold()
		single, newcomer, again := waitFor(t.Context(), g, Need{Single: true}), waitFor(t.Context(), g, Need{}), waitFor(t.Context(), g, Need{After: stalling})
		pass(stalledAfter)
		if b := g.Backlog(); b.Rest != stalledAfter || b.Held != stalledAfter {
			t.Errorf("backlog %+v", b)
		}
		for i, waiter := range []<-chan *Ticket{single, newcomer, again} {
			if n, err := g.LetThrough(PassSingles + Passage(i)); n != 1 || err != nil {
				t.Fatalf("passage %d admitted %d: %v", i, n, err)
			}
			(<-waiter).Release()
		}
		short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := g.AwaitPassage(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with the stalling ticket in flight: %v", err)
		}
		stalling.Release()
		if err := g.AwaitPassage(t.Context()); err != nil {
			t.Error(err)
		}
		if err := g.Drain(t.Context()); !errors.Is(err, ErrOpen) {
			t.Errorf("drained while statements pass: %v", err)
		}
		transaction := waitFor(t.Context(), g, Need{})
		(<-waitFor(t.Context(), g, Need{Single: true})).Release()
		changed, passing := g.Changed(), g.Passing()
		g.Hold()
		select {
		case <-changed:
		default:
			t.Error("nobody hears of the end of the passage")
		}
		if !passing || g.Passing() {
			t.Errorf("passing before the hold: %v, after it: %v", passing, g.Passing())
		}
		if late := waitFor(t.Context(), g, Need{Single: true}); len(late)+len(transaction) != 0 {
			t.Error("a statement passed after the passage had narrowed or ended")
		}
		if err := g.Drain(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestPassageEndsWithTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := leased(t)
		defer g.Close()
		g.Hold()
		if _, err := g.LetThrough(PassEverything); err != nil {
			t.Fatal(err)
		}
		pass(g.Until().Sub(fakeNow()))
		if got := waitFor(t.Context(), g, Need{Single: true}); len(got) != 0 {
			t.Error("a statement passed without a lease")
		}
		if _, err := g.LetThrough(PassEverything); !errors.Is(err, ErrNoPassage) {
			t.Errorf("without a lease: %v", err)
		}
	})
}
