package fleet

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// A heartbeat that passed the check for leadership and then met the end of the term is answered: its sender asks the next
// leader instead of waiting.
func TestHeartbeatAtTheEndOfATerm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		p := newRig(t).Proofs
		if err := p.await(t.Context(), false); err != nil {
			t.Errorf("in a term: %v", err)
		}
		p.ends()
		if err := p.await(t.Context(), false); !errors.Is(err, api.ErrNoLeader) {
			t.Errorf("after a term: %v", err)
		}
		p.begins()
		if err := p.await(t.Context(), false); err != nil {
			t.Errorf("in the next term: %v", err)
		}
	})
}

// An entry that was not committed proves nothing (R1) to those who waited for it; the next one may.
func TestFailedEntryProvesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProofs()
		p.begins()
		got := make(chan error, 1)
		go func() { got <- p.await(t.Context(), false) }()
		synctest.Wait()
		proven := p.ByEntry()
		if p.Wanted() {
			t.Error("who waits for an entry waits for the next proof as well")
		}
		p.ByEntry()(nil) // a later entry, for which nobody waits
		proven(api.ErrOutcomeUnknown)
		synctest.Wait()
		if len(got) != 0 || !p.Wanted() {
			t.Fatal("the heartbeat does not wait for the next proof")
		}
		p.ByEntry()(nil)
		if err := <-got; err != nil {
			t.Error(err)
		}
		p.ends()
		if err := p.await(t.Context(), false); !errors.Is(err, api.ErrNoLeader) {
			t.Errorf("after the term: %v", err)
		}
		next := p.next
		p.ByEntry()(nil)
		if p.next != next {
			t.Error("a term that is over proves something")
		}
	})
}
