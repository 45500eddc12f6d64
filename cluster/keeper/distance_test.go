package keeper

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestEverySwitchPrefersTheNearReplica(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		for i, us := range map[int]int64{1: 80_000, 2: 900} {
			f.agents[i].set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) { b.RoundTripsUS = map[string]int64{db0: us} }
			})
			f.agents[i].beat()
		}
		for _, kind := range []string{api.KindPlanned, api.KindFailover} {
			if got := f.dryRun(api.SwitchStartRequest{HostGroup: "orders", Kind: kind, ToIndex: api.AnyIndex}); got.To != db2 {
				t.Errorf("a %s switch would go to %s, want %s", kind, got.To, db2)
			}
		}
	})
}

// R4: the grants stay those of the step before, until the proxies are ordered to stop.
func TestClientsWriteWhileASwitchoverPrepares(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := parkingWorld(t, func(f *rig) answer { return f.agents[0].obeyAgent })
		preparing, prepared := f.agents[1].block(api.PrepareDatasource)
		parking, parked := f.agents[2].block(api.ParkDatasource)
		stopping, stopped := f.proxies[0].block(api.StopWritingProxyDatasource)
		id := f.startSwitch(1)
		during := func(order chan struct{}, release func(), step uint8) {
			t.Helper()
			<-order
			if g := f.proxies[0].beat().Grants[0]; g.Stamp.Step != step || g.Open != (step == api.StepRequested) {
				t.Errorf("the grant has the stamp %s and is open: %v; want step %d", g.Stamp, g.Open, step)
			}
			release()
		}
		during(preparing, prepared, api.StepRequested)
		during(parking, parked, api.StepRequested)
		during(stopping, stopped, api.StepStopping)
		wantStates(t, f.ended(id), wayDone...)
	})
}

func TestReportedPauseIsThatOfTheClients(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		level       uint32
		replicas    uint64
		least, most float64 // in ms
	}{
		"a replica acknowledges after 500 ms": {fsm.FeatureLevel(), 1, 500, 700},
		"no replica connects":                 {fsm.FeatureLevel(), 0, 0, 200},
		"at a lower feature level":            {fsm.ChecksLevel, 1, 500, 700},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				eventually(t, "the keeper has registered its level", func() bool {
					_, err := f.leader().node.Propose(t.Context(), fsm.Header{}, &fsm.RaiseFeatureLevel{Level: c.level})
					return err == nil
				})
				next := f.agents[1]
				preparing, prepared := next.block(api.PrepareDatasource)
				next.on(api.PromoteDatasource, func(ctx context.Context, g given) (any, error) {
					promoted := time.Now()
					next.on(api.StateFetch, func(context.Context, given) (any, error) {
						commits := api.Commits{NeedReplica: true, Replicas: c.replicas, Waiting: 3, Acknowledged: 7}
						if time.Since(promoted) >= 500*time.Millisecond {
							commits.Acknowledged++
						}
						return api.AgentState{Commits: &commits}, nil
					})
					_, err := next.obeyAgent(ctx, g)
					return api.AgentState{Commits: &api.Commits{Acknowledged: 7}}, err
				})
				id := f.startSwitch(1)
				<-preparing
				time.AfterFunc(300*time.Millisecond, prepared)
				s := f.ended(id)
				if s.BlackoutMS < c.least || s.BlackoutMS > c.most || s.CommitsWaited != (c.replicas == 0) {
					t.Errorf("a pause of %v ms, and commits still waited: %v", s.BlackoutMS, s.CommitsWaited)
				}
				if got := f.state().FeatureLevel(); got != c.level {
					t.Errorf("the switch has raised the feature level to %d", got)
				}
			})
		})
	}
}
