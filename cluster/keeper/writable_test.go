package keeper

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestStaleHeartbeatHoldsNobody: what the new primary's agent said while it was being promoted
// keeps no proxy out that lost its lease in the switch.
func TestStaleHeartbeatHoldsNobody(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name string
		to   int    // the primary afterwards
		at   string // the order under which its agent beats
		step uint8
	}{
		{"promoted", 1, api.PromoteDatasource, api.StepPromoting},
		{"restored", 0, api.RestoreDatasource, api.StepRollingBack},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, tuning{})
				for _, p := range f.proxies {
					p.set(func(a *actor) { a.leaseless = []string{"orders"} })
				}
				f.agents[0].beat()
				if test.to == 0 {
					f.agents[1].on(api.WaitPosition, refuses(api.BinlogInconsistent, "no"))
				}
				a := f.agents[test.to]
				stale := func(b *api.AgentHeartbeatRequest) {
					b.ReadOnly, b.Stamp = true, api.Stamp{Generation: 1, Step: test.step}
				}
				a.on(test.at, func(ctx context.Context, g given) (any, error) {
					a.set(func(a *actor) { a.says = stale })
					a.beat()
					return a.usual(ctx, g)
				})
				f.ended(f.startSwitch(1))
				a.beat() // one more that was under way
				for _, p := range f.proxies {
					if !only(t, p.beat()).Open {
						t.Errorf("%s is held by what was said before", p.id)
					}
				}
				a.set(func(a *actor) {
					a.says = func(b *api.AgentHeartbeatRequest) {
						b.ReadOnly, b.Stamp = true, api.Stamp{Generation: 1, Step: api.StepIdle}
					}
				})
				a.beat()
				if only(t, f.proxies[0].beat()).Open {
					t.Error("a server that somebody made read-only since is taken for writable")
				}
			})
		})
	}
}
