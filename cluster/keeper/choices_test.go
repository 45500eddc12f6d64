package keeper

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestANewLeaderKeepsTheOperatorsChoices(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		m, entered := f.members[0], make(chan struct{})
		eventually(t, "the keeper has registered, and the level is raised", func() bool {
			_, err := m.node.Propose(t.Context(), fsm.Header{}, &fsm.RaiseFeatureLevel{Level: 15})
			return err == nil
		})
		f.proxies[0].set(func(p *actor) {
			usual := p.usual
			p.answers[api.StopWritingProxyDatasource] = func(ctx context.Context, g given) (any, error) {
				if g.nth == 1 {
					close(entered)
					<-ctx.Done()
				}
				return usual(ctx, g)
			}
		})
		for _, p := range f.proxies {
			p.set(func(p *actor) { p.tries = true })
		}
		beatOnce(f.proxies)
		f.beating()
		var started api.SwitchStarted
		f.must(api.SwitchStart, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Reason: "patch", CloseLockHolders: true, AcceptDifferences: true}, &started)
		arrived(t, entered)
		m.stop()
		m.replaceKeeper()
		wantStates(t, f.ended(started.ID), wayDone...)
		for _, order := range f.tape.of(api.StopWritingProxyDatasource) {
			if !bodyOf[api.StopWritingProxyDatasourceRequest](t, order).CloseLockHolders {
				t.Errorf("the choice is missing in %s", order)
			}
		}
		if !f.state().Switch(started.ID).AcceptDifferences {
			t.Error("the record does not accept the differences")
		}
	})
}

func TestFailoverSkipsOnlyABrokenVeto(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		program    []string
		skip, done bool
	}{
		{[]string{"/nowhere/gate"}, true, true},
		{[]string{"/bin/sh", "-c", "/nowhere/gate"}, true, true},
		{[]string{"/bin/false"}, true, false},
		{[]string{"/nowhere/gate"}, false, false},
	} {
		simnet.Bubble(t, func(t *testing.T) {
			f := world(t, 1, plainDocument, withHooks(hook.Spec{Name: "gate", On: []string{"switch/before"}, Program: test.program, Veto: true, SkipBroken: test.skip}))
			f.beating()
			if s := f.ended(f.startSwitch(1)); s.Code != api.HookVeto {
				t.Errorf("%v: the switchover is %s: %s", test, s.State, s.Error)
			}
			f.kill()
			s := f.ended(f.failOver(1, ""))
			if (s.State == fsm.StateDone) != test.done || (s.Code == api.HookVeto) == test.done || f.results(s.ID)["gate switch/before"].OK {
				t.Errorf("%v: the failover is %s: %s, %+v", test, s.State, s.Error, s.Hooks)
			}
		})
	}
}

func TestDryRunCountsSessions(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		f.proxies[0].set(func(p *actor) {
			p.tries = true
			p.answers[api.LockHoldersFetch] = func(context.Context, given) (any, error) {
				return api.LockHoldersAnswer{Unmovable: map[string]int{"it has temporary tables": 3}, Unexamined: 2}, nil
			}
		})
		beatOnce(slices.Concat(f.proxies, f.agents))
		var dry api.SwitchDryRunAnswer
		f.must(api.SwitchDryRun, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Reason: "what if"}, &dry)
		if said := strings.Join(dry.Warnings, "; "); !dry.Would || !strings.Contains(said, "would close 3 of") || !strings.Contains(said, "may close 2 of") {
			t.Errorf("%+v", dry)
		}
	})
}
