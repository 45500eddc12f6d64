package switching

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// silence is a Presence that knows only which agent is silent.
type silence struct {
	Presence
	of string
}

func (s silence) Agent(address string) fleet.AgentBeat {
	return fleet.AgentBeat{Contact: fleet.Contact{Heard: true, Silent: address == s.of}}
}

// A commit on the new primary may need the old one to acknowledge it: then that is told to follow at once.
func TestFirstFollowers(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		env, store := envtest.New(t)
		store.Must(&fsm.SetReplica{Group: "orders", Address: db2, To: fsm.ReplicaJoining, Version: store.State().Group("orders").RecordVersion})
		for name, test := range map[string]struct {
			members []string
			silent  string
			want    []string
		}{
			"a replica acknowledges": {[]string{db0, db1, db2}, "", []string{db2}},
			"two servers":            {[]string{db0, db1}, "", []string{db0}},
			"the replica is silent":  {[]string{db0, db1, db2}, db2, []string{db0, db2}},
		} {
			d := New(Needs{Env: env, Presence: silence{of: test.silent}}).newDriver(envtest.Term, "orders-1")
			if got := d.firstFollowers(&fsm.Switch{Group: "orders", Members: test.members, FromAddress: db0, ToAddress: db1}); !slices.Equal(got, test.want) {
				t.Errorf("%s: %v are told first, want %v", name, got, test.want)
			}
		}
	})
}
