package keeper

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestOneServer: a group that has one server waits for no acknowledgement, whatever its policy. One whose replica is absent does.
func TestOneServer(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for content, want := range map[string]bool{document(db0, "", ""): true, document(db0+", "+db1, "", ""): false} {
			f := newRig(t, 1, tuning{})
			f.must(api.ConfigPush, api.ConfigPushRequest{Content: content}, nil)
			if got := only(t, f.agent("a0", db0, "server-0").beat()); got.Degraded != want || !got.Open {
				t.Errorf("told %+v, want degraded %t", got, want)
			}
		}
	})
}
