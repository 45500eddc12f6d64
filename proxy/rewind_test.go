package proxy

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// rewoundClients notes whether the gate was open at each closing of the sessions.
type rewoundClients struct {
	r    *rig
	open []bool
}

func (*rewoundClients) KillFor(context.Context, string, uint32, bool) (bool, error) {
	return false, nil
}
func (*rewoundClients) AskAhead(context.Context, string) {}

func (c *rewoundClients) CloseRewound(string) int {
	c.open = append(c.open, c.r.open())
	return 1
}

// R31: a proxy that has missed the whole rewind closes its sessions once, before it admits a write.
func TestRewindClosesSessions(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		clients := &rewoundClients{r: r}
		r.Serves(clients)
		rewound := grant(stamp(2, api.StepIdle), 2, 0, addrA, true)
		rewound.History = &api.History{Rewound: 2}
		ok(t, r.hear(rewound))
		ok(t, r.hear(rewound))
		r.is(addrA, true)
		if len(clients.open) != 1 || clients.open[0] {
			t.Errorf("at each closing the gate was open: %v", clients.open)
		}
	})
}

func TestRewindHoldsReads(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		g, _ := r.LookupGroup("orders")
		want := func(held bool, when string) {
			t.Helper()
			if g.Gate.ReadsHeld() != held {
				t.Errorf("%s: reads are held: %v", when, !held)
			}
		}
		ok(t, r.give(stamp(2, api.StepStopping), api.StopWritingProxyDatasource, api.StopWritingProxyDatasourceRequest{HostGroup: "orders", HoldReads: true}))
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 0, 0, addrA, true)))
		want(true, "after the order and a late grant")
		ok(t, r.hear(grant(stamp(2, api.StepIdle), 0, 0, addrA, true)))
		want(false, "after the undo")
		swapping := grant(stamp(3, api.StepCatchingUp), 0, 0, addrA, false)
		swapping.HoldReads = true
		ok(t, r.hear(swapping))
		want(true, "without the order")
	})
}
