package tasks_test

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestDonorNeedsThePermit(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1, false)
		asks := func(what string, donor *agent, id, recipient string, want api.Code) {
			t.Helper()
			keepertest.WantCode(t, what, donor.ask(api.DonorPermit, api.DonorPermitRequest{ID: id, Recipient: recipient}, nil), want)
		}
		asks("before the permit", r.a, "c1", "x:1", api.TaskRefused)
		if err := r.x.ask(api.ClonePermit, api.ClonePermitRequest{ID: "c1"}, nil); err != nil {
			t.Fatal(err)
		}
		asks("with the permit", r.a, "c1", "x:1", api.OK)
		asks("another clone", r.a, "c2", "x:1", api.TaskRefused)
		asks("another recipient", r.a, "c1", "y:1", api.TaskRefused)
		asks("another donor", r.x, "c1", "x:1", api.TaskRefused)

		r.x.say(func(b *api.AgentHeartbeatRequest) {
			b.Tasks.Reports = []api.TaskReport{{ID: "c3", Kind: api.TaskClone, State: api.TaskRunning, Donor: "a:1"}}
		})
		r.await(api.TaskRunning)
		asks("a clone that only its recipient reports", r.a, "c3", "x:1", api.TaskRefused)
	})
}

// A new leader has no memory of permits.
func TestOrderedCloneIsPermitted(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1, false)
		var task api.Task
		r.Must(api.CloneStart, forced, &task)
		keepertest.WantCode(t, "the donor", r.a.ask(api.DonorPermit, api.DonorPermitRequest{ID: task.ID, Recipient: "x:1"}, nil), api.OK)
	})
}
