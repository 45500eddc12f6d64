//go:build !nohold

package gate

import (
	"testing"
	"testing/synctest"
	"time"
)

// inUse takes a ticket for each Use. Its holder releases it when told.
func inUse(g *Gate) (tickets [UseWrites + 1]*Ticket) {
	for use := range tickets {
		t, _ := g.TryAcquire()
		t.Tell(&holder{then: (*Ticket).Release})
		t.Uses(Use(use))
		tickets[use] = t
	}
	return tickets
}

func wantPaused(t *testing.T, g *Gate, want int) {
	t.Helper()
	if g.InFlight() != want || g.Paused() != want {
		t.Fatalf("%d in flight and %d paused, want %d", g.InFlight(), g.Paused(), want)
	}
}

func TestPausesAreBounded(t *testing.T) {
	for upTo := range UseWrites + 1 {
		synctest.Test(t, func(t *testing.T) {
			g := leased(t)
			g.Tolerate(upTo, 8*time.Second)
			inUse(g)
			pass(8 * time.Second)
			wantPaused(t, g, int(upTo))
			pass(time.Second)
			wantPaused(t, g, min(int(upTo), 1))
			pass(readersPause)
			wantPaused(t, g, 0)
		})
	}
}

func TestSwitchPausesOnlyReaders(t *testing.T) {
	for _, planned := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := leased(t)
			g.Tolerate(UseWrites, 8*time.Second)
			reader := inUse(g)[UseReads]
			g.Hold()
			if planned {
				pass(time.Second)
				g.StopPaused()
			} else {
				g.SeverWrites()
			}
			wantPaused(t, g, 1)
			if err := g.Drain(t.Context()); err != nil || reader.Valid() {
				t.Fatalf("drain: %v; the reader is valid: %v", err, reader.Valid())
			}
			if err := g.Open(alpha, fakeNow().Add(time.Hour)); err != nil {
				t.Fatal(err)
			}
			pass(2 * readersPause)
			if !reader.Valid() || g.InFlight() != 1 || g.pauses.stopped != 0 {
				t.Fatalf("after the rollback: valid %v, %d in flight, %+v", reader.Valid(), g.InFlight(), g.pauses)
			}
			g.Hold()
			g.SeverWrites()
			if err := g.SetPrimary(Primary{Address: "another"}); err != nil {
				t.Fatal(err)
			}
			wantPaused(t, g, 0)
		})
	}
}
