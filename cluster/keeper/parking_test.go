package keeper

import (
	"context"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// parkingWorld has replicas that offer to park. fence answers the fence, after the order to park has come in.
func parkingWorld(t *testing.T, fence func(*rig) answer) *rig {
	t.Helper()
	f := world(t, 1, plainDocument, steady)
	for _, a := range f.agents[1:] {
		a.set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Parks = true } })
		a.beat()
	}
	f.agents[0].on(api.FenceDatasource, func(ctx context.Context, g given) (any, error) {
		f.allGiven(api.ParkDatasource)
		return fence(f)(ctx, g)
	})
	return f
}

func TestSwitchParksAReplica(t *testing.T) {
	t.Parallel()
	for name, park := range map[string]answer{"obeyed": says(api.AgentState{}), "refused": refuses(api.NotReplica, "behind"), "unanswered": silent} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := parkingWorld(t, func(f *rig) answer { return f.agents[0].obeyAgent })
				f.agents[2].on(api.ParkDatasource, park)
				wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
				parked := f.tape.of(api.ParkDatasource)
				if len(parked) != 1 || parked[0].to != "a2" || parked[0].stamp.Step != api.StepStopping {
					t.Fatalf("the orders to park are %v, want one to the other replica", parked)
				}
				wantBody(t, parked[0], api.ParkDatasourceRequest{
					HostGroup: "orders", Replica: api.Datasource{Address: db2, ServerID: "server-2"}, Candidate: api.Datasource{Address: db1, ServerID: "server-1"},
				})
				for _, g := range f.tape.of(api.FollowDatasource) {
					if early := g.stamp.Step == api.StepPromoting; early != (g.to == "a2" && name != "obeyed") {
						t.Errorf("%s: only a replica that is not parked follows during the promotion", g)
					}
				}
			})
		})
	}
}

func TestRollbackRecallsTheParkedReplica(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := parkingWorld(t, func(*rig) answer { return refuses(api.FenceTimeout, "locked") })
		wantStates(t, f.ended(f.startSwitch(1)), undoneFrom(fsm.StateFencing)...)
		f.allGiven(api.ResumeDatasource)
		if got := f.tape.of(api.ResumeDatasource); got[0].to != "a2" || got[0].stamp.Step != api.StepRollingBack {
			t.Errorf("the orders to resume are %v, want one to the parked replica", got)
		}
	})
}

// A new leader knows the parked replica only by its heartbeat. The old primary's commits may wait for that replica.
func TestReplicaThatAnotherLeaderParked(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.agents[2].set(func(a *actor) { a.source = db1 })
		f.agents[2].beat()
		f.agents[0].on(api.FenceDatasource, refuses(api.FenceTimeout, "locked"))
		wantStates(t, f.ended(f.startSwitch(1)), undoneFrom(fsm.StateFencing)...)
		f.allGiven(api.ResumeDatasource)
		if got := f.tape.of(api.ResumeDatasource); got[0].to != "a2" {
			t.Errorf("the orders to resume are %v, want one to the parked replica", got)
		}
	})
}

// A candidate that is behind may lack a GRANT or a REVOKE, and a session keeps the global privileges of its login.
func TestNoSessionConnectsAheadToALaggingCandidate(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.agents[1].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.LagMS = 1000 } })
		f.agents[1].beat()
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		for _, g := range f.tape.of(api.StopWritingProxyDatasource) {
			if bodyOf[api.StopWritingProxyDatasourceRequest](t, g).Candidate != "" {
				t.Errorf("%s names the candidate", g)
			}
		}
	})
}

// Without the old primary's position the switch stops every receiver, so the parked replica acknowledges nothing.
func TestStoppedParkedReplicaFollowsEarly(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := parkingWorld(t, func(*rig) answer { return says(api.AgentState{Dead: true}) })
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		early := func(g given) bool { return g.to == "a2" && g.stamp.Step == api.StepPromoting }
		if got := f.tape.of(api.FollowDatasource); !slices.ContainsFunc(got, early) {
			t.Errorf("the orders to follow are %v, want one to the parked replica during the promotion", got)
		}
	})
}
