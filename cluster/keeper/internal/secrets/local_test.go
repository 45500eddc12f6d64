package secrets_test

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestLocalProxyHoldsNoRotationBack(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		register := &fsm.RegisterProxy{Cluster: "shop", ID: "web1", Address: "web1:1", Incarnation: "1", Accounts: "app"}
		must(feature.Refused(s.rig.Leader().Node.Propose(t.Context(), fsm.Header{}, register)))
		must(s.Rotate(t.Context()))
		s.lead(5 * oneRound)
		s.rotated()
		if s.localOrders.Load() == 0 {
			t.Error("the local proxy was not offered the password")
		}
	})
}
