package keeper

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// votesBy makes a proxy vote for the candidate if yes says so.
func (a *actor) votesBy(yes func(api.ProxyVoteFetchRequest) bool) {
	a.on(api.ProxyVoteFetch, func(_ context.Context, g given) (any, error) {
		body := bodyOf[api.ProxyVoteFetchRequest](a.f.t, g)
		return api.ProxyVote{Vote: yes(body), HostGroup: body.HostGroup, ToIndex: body.ToIndex, TargetReachable: true}, nil
	})
}

// probesRefused is the vote of a proxy whose connections are refused, while too few of its timed probes have failed.
func probesRefused(r api.ProxyVoteFetchRequest) bool { return r.ProbeNow }

// TestProbesAtOnce: only the agent's word that the process is gone hurries the proxies' probes, and the votes still decide.
func TestProbesAtOnce(t *testing.T) {
	t.Parallel()
	refused := func(t *testing.T, f *rig, s api.Switch) {
		t.Helper()
		wantStates(t, s, undoneFrom(fsm.StateVoting)...)
		if stops := f.tape.of(api.StopWritingProxyDatasource); s.Code != api.TooFewVotes || len(stops) > 0 {
			t.Errorf("code %d, and these orders held writes: %v", s.Code, stops)
		}
	}
	for name, play := range map[string]func(*testing.T, *rig, func(*actor)){
		"the server is dead": func(t *testing.T, f *rig, _ func(*actor)) {
			f.agents[0].set(func(a *actor) { a.dead = true })
			wantStates(t, f.opened(), wayDone...)
			if asked := f.tape.of(api.ProxyVoteFetch); len(asked) != len(f.proxies) {
				t.Errorf("the votes took these orders: %v", asked)
			}
		},
		"a released proxy waits for its timed probes": func(t *testing.T, f *rig, _ func(*actor)) {
			var asked atomic.Int32
			f.proxies[1].votesBy(func(api.ProxyVoteFetchRequest) bool { return asked.Add(1) > 2 })
			f.kill()
			wantStates(t, f.opened(), wayDone...)
		},
		"the agent is wrong, and one proxy has link trouble": func(t *testing.T, f *rig, _ func(*actor)) {
			f.proxies[1].votesBy(func(api.ProxyVoteFetchRequest) bool { return false })
			f.agents[0].set(func(a *actor) { a.dead = true })
			refused(t, f, f.opened())
		},
		"a supervisor restarts the server before the vote": func(t *testing.T, f *rig, _ func(*actor)) {
			var back atomic.Bool
			for _, p := range f.proxies {
				p.votesBy(func(r api.ProxyVoteFetchRequest) bool {
					f.agents[0].set(func(a *actor) { a.dead = false })
					if !r.ProbeNow {
						back.Store(true)
					}
					return false // the server answers the probes
				})
			}
			f.agents[0].set(func(a *actor) { a.dead = true })
			refused(t, f, f.opened())
			if !back.Load() {
				t.Error("the probes were still hurried when the agent had reported the server alive")
			}
		},
		"the agent is only silent": func(t *testing.T, f *rig, silence func(*actor)) {
			f.probesFail()
			silence(f.agents[0])
			refused(t, f, f.opened())
		},
		"a proxy with link trouble asks for a switch": func(t *testing.T, f *rig, _ func(*actor)) {
			body := api.ClusterDatasourcesSwitchRequest{HostGroup: "orders", ToIndex: 1, Reason: "probes failed"}
			wantCode(t, "the answer", send(t, f.proxies[0].client, api.ClusterDatasourcesSwitch, nil, body, nil), api.TooFewVotes)
			refused(t, f, f.show("orders-1"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, autoDocument(""), short)
				for _, p := range f.proxies {
					p.votesBy(probesRefused)
				}
				play(t, f, f.beating())
			})
		})
	}
}
