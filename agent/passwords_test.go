package agent

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// After a reboot, a replica's IO thread may try the old password until its source is up, and then get in with it.
func TestRotationWaitsForAConnectingReplica(t *testing.T) {
	for thread, waits := range map[string]bool{"Connecting": true, "Preparing": true, "No": false} {
		simnet.Run(t, thread, func(t *testing.T) {
			s := replica()
			s.Replication.IORunning = thread
			r := newRig(t, s)
			r.granted(grant(stamp(1, api.StepIdle), 1, primary, true))
			if err := r.reconnect(t.Context(), mysql.Accounts{}); (err != nil) != waits {
				t.Errorf("the step gave %v", err)
			}
		})
	}
}
