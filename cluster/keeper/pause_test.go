package keeper

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// A leader that was paused does nothing about the silence of others before it
// has proven that it leads; then their time restarts.
func TestResumeAfterPause(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 3, plainDocument, tuning{})
		f.settled()
		leader := f.leader()
		for _, m := range f.members {
			k, paused := m.keeper.Load().fleet, time.Now()
			leads := k.Voters.Resume(within(t))
			if m == leader {
				eventually(t, "it proves that it leads", func() bool { return leads || k.Voters.Resume(within(t)) || f.leader() != leader })
				if age := k.Presence.Age(); age > time.Since(paused) && f.leader() == leader {
					t.Errorf("silence is counted from before the pause: %v", age)
				}
			} else if leads && f.leader() == leader {
				t.Errorf("%s does not lead, and resumes", m.name)
			}
		}
	})
}
