//go:build !nohold

package gate

import (
	"slices"
	"testing"
	"testing/synctest"
)

// An expected primary admits nothing, and ends with a rollback.
func TestExpect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openGate(t, Config{})
		g.Expect(beta) // an open gate expects nothing
		g.Hold()
		var seen []Primary
		done := make(chan *Ticket)
		go func() {
			ticket, err := g.AcquireNotify(t.Context(), 1, func(p Primary) { seen = append(seen, p) })
			if err != nil {
				t.Error(err)
			}
			done <- ticket
		}()
		synctest.Wait()
		g.Expect(beta)
		synctest.Wait()
		if p, open, _ := g.Current(); p != alpha || open || !slices.Equal(seen, []Primary{alpha, beta}) {
			t.Errorf("the primary is %+v, open is %t, and the waiter was told of %v", p, open, seen)
		}
		if err := g.Open(alpha, forever); err != nil {
			t.Fatal(err)
		}
		if p, _ := g.Upcoming(); p != alpha || (<-done).Primary() != alpha {
			t.Errorf("%+v is still expected, or has the ticket", p)
		}
	})
}
