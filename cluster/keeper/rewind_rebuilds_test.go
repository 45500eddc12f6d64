package keeper

import (
	"context"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// alsoSay adds to the heartbeats of all agents.
func (w *rewindable) alsoSay(more func(*api.AgentHeartbeatRequest)) {
	for _, a := range w.agents {
		a.set(func(a *actor) {
			says := a.says
			a.says = func(b *api.AgentHeartbeatRequest) { says(b); more(b) }
		})
	}
	w.beatAll()
}

// inspecting makes the agents answer the inspections. The donor's restored data has 100 bytes.
func (w *rewindable) inspecting() *rewindable {
	w.alsoSay(func(b *api.AgentHeartbeatRequest) { b.Tasks.InspectsClones = true })
	w.agents[0].on(api.DonorInspect, says(api.CloneInspection{Bytes: 100}))
	w.setFreeSpace(100, w.agents[1:]...)
	return w
}

func (w *rewindable) setFreeSpace(free int64, agents ...*actor) {
	for _, a := range agents {
		a.on(api.RecipientInspect, func(_ context.Context, g given) (any, error) {
			if bodyOf[api.RecipientInspectRequest](w.t, g).Bytes > free {
				return api.CloneInspection{Obstacle: "no room"}, nil
			}
			return api.CloneInspection{}, nil
		})
	}
}

func (w *rewindable) wantRefusal(reason string) {
	w.t.Helper()
	for _, request := range []string{api.RewindPlan, api.RewindStart} {
		if code, why := api.CodeOf(w.ask(request, rewindRequest, nil)); code != api.TaskRefused || !strings.Contains(why, reason) {
			w.t.Errorf("%s: %v: %s, want a refusal for %q", request, code, why, reason)
		}
	}
}

func TestRewindNeedsARebuild(t *testing.T) {
	for reason, spoil := range map[string]func(*rewindable){
		"no room": func(w *rewindable) { w.setFreeSpace(99, w.agents[1:]...) },
		"no plugin": func(w *rewindable) {
			w.agents[0].on(api.DonorInspect, says(api.CloneInspection{Obstacle: "no plugin"}))
		},
		"could not check": func(w *rewindable) { w.agents[0].on(api.DonorInspect, refuses(api.Busy, "not now")) },
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				w := newRewindable(t).inspecting()
				spoil(w)
				w.wantRefusal(reason)

				w.inspecting().stalled.Store(api.RewindRestore, true)
				w.stalled.Store(api.RewindSwap, true)
				w.must(api.RewindStart, rewindRequest, nil)
				spoil(w)
				w.stalled.Store(api.RewindRestore, false)
				w.until("the restored data waits while writes are open", func(g *fsm.HostGroup) bool {
					var shown api.Rewind
					w.must(api.RewindShow, api.RewindRef{HostGroup: "orders"}, &shown)
					return g.Open() && strings.Contains(shown.Waits, reason)
				})

				w.inspecting().reaches(fsm.RewindSwapping)
				spoil(w)
				w.stalled.Store(api.RewindSwap, false)
				w.reaches(fsm.RewindUndone)
				if g := w.record(); !g.Open() || !strings.Contains(g.Rewind.Error, reason) || len(w.tape.of(api.RewindCommit)) != 0 {
					t.Errorf("the group is %+v", g)
				}
			})
		})
	}
}

func TestRewindNeedsOnlyOneRebuild(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t).inspecting()
		w.setFreeSpace(99, w.agents[1])
		var plan api.RewindPlanAnswer
		w.must(api.RewindPlan, rewindRequest, &plan)
		if !strings.Contains(plan.Replicas[0].Waits, "no room") || plan.Replicas[1].Waits != "" {
			t.Errorf("the plan is %+v", plan)
		}
		w.must(api.RewindStart, rewindRequest, nil)
		w.reaches(fsm.RewindDone)
	})
}

func TestRewindNeedsNoRebuildIfAvailable(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newTunedRewindable(t, document(db0+", "+db1+", "+db2, "", "  policy: available\n"), tuning{}).inspecting()
		w.setFreeSpace(99, w.agents[1:]...)
		w.must(api.RewindStart, rewindRequest, nil)
		w.reaches(fsm.RewindDone)
	})
}

func TestRewindHeedsTheRehearsalOfOlderAgents(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		w.alsoSay(func(b *api.AgentHeartbeatRequest) {
			b.Rehearsal = &api.Rehearsal{Findings: []api.Finding{{Kind: "clone-unready", Text: "no room"}}}
		})
		w.wantRefusal("no room")
	})
}
