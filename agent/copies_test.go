package agent

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

var errTwin = api.Errorf(api.Conflict, "another agent runs")

// A refusal is no silence of the keepers: a copy of the primary wins no promises, and a copy of a replica gives none.
func TestRefusedAgentStaysOutOfFailsafeAndBackups(t *testing.T) {
	for i := range 2 {
		simnet.Bubble(t, func(t *testing.T) {
			g := newTrio(t)
			g.start()
			g.keepersGone(true)
			synctest.Wait()
			refused := g.agents[i]
			refused.noteConflict(errTwin)
			eventually(t, "the primary is read-only", g.agents[0].db.readOnly)
			if g.agents[0].View().Failsafe.Begun != 0 || g.agents[1].promises.Left() != 0 {
				t.Errorf("the refused agent %d took part in failsafe", i)
			}
			if _, _, err := refused.Group(); err == nil || refused.Sole() == nil {
				t.Errorf("the refused agent %d may write to the backup storage", i)
			}
			g.keepersGone(false)
			eventually(t, "it is accepted", func() bool { return refused.Sole() == nil && !g.agents[0].db.readOnly() })
			g.keepersGone(true)
			eventually(t, "failsafe holds", g.holds)
		})
	}
}

func TestStartingAgentWaitsForTheKeepersAnswer(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a := &Agent{contact: keepers.NewContact(time.Second)}
		if err := a.Sole(); !errors.Is(err, api.ErrNotReady) {
			t.Errorf("at the start: %v", err)
		}
		<-time.After(firstAnswer)
		if err := a.Sole(); err != nil {
			t.Errorf("while the keepers are down: %v", err)
		}
	})
}
