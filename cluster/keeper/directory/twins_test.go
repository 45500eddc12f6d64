package directory_test

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// A copy of a node's host has the node's address and key. Only heartbeats tell it from a restart.
func TestCopyOfANodeIsRefused(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		first, second := follow(t, g), follow(t, g)
		silence := first.online("n1")
		record := api.NodeRecord{NodeRef: api.NodeRef{NodeID: "n1", ConnectionID: "second"}, ServiceAddr: "n1.test:4885", Fingerprint: "pin"}
		if err := second.Write(t.Context(), api.TunnelNodeOnline, record, nil); !errors.Is(err, &api.Error{Code: api.Conflict}) {
			t.Fatalf("the copy of a running node: %v", err)
		}
		must(t, first.Heartbeat(t.Context(), first.ref))
		silence()
		must(t, second.Write(t.Context(), api.TunnelNodeOnline, record, nil))
	})
}
