package keeper

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// roleWorld is a beating world in which every server has applied all. If a promotion is next, it is demoted first.
func roleWorld(t *testing.T, next, content string, tune tuning) (_ *rig, silence func(*actor)) {
	f := world(t, 1, content, tune)
	for _, a := range f.agents {
		a.set(func(a *actor) { a.applied = a.received })
	}
	silence = f.beating()
	f.settled()
	if next == fsm.KindPromote {
		wantStates(t, f.ended(f.startRole(fsm.KindDemote, f.nextEpoch("99"))), wayDone...)
		f.tape.clear()
	}
	return f, silence
}

// nextEpoch is the change after a source's last transaction.
func (f *rig) nextEpoch(last string) fsm.SiteChange {
	epoch, final := f.state().Group("orders").Site.Epoch, "0-1-"+last
	if onSets(f.t) {
		final = uuid0 + ":1-" + last
	}
	return fsm.SiteChange{From: epoch, To: epoch + 1, After: fsm.Position{GTIDPos: final, GTIDState: final}}
}

func (f *rig) startRole(kind string, change fsm.SiteChange) string {
	f.t.Helper()
	id, err := f.leader().keeper.Load().switches.StartRole(within(f.t), f.state().Term(), "orders", kind, change, "operator dba", "a move")
	if err != nil {
		f.t.Fatal(err)
	}
	return id
}

// wantRole checks the record and every grant.
func (f *rig) wantRole(role string) {
	f.t.Helper()
	site := f.state().Group("orders").Site
	if site.Role != role {
		f.t.Errorf("the site is %+v, want %q", site, role)
	}
	for _, a := range slices.Concat(f.proxies, f.agents) {
		if grants := a.beat().Grants; len(grants) != 1 || grants[0].Site != (api.SiteRole{Role: role, Epoch: site.Epoch}) {
			f.t.Errorf("%s is granted %+v", a.id, grants)
		}
	}
}

var (
	roleBefore = map[string]string{fsm.KindDemote: "", fsm.KindPromote: fsm.SiteStandby}
	roleAfter  = map[string]string{fsm.KindDemote: fsm.SiteStandby, fsm.KindPromote: fsm.SiteMain}
)

func TestRoleSwitchesOnSets(t *testing.T) {
	t.Parallel()
	t.Run("there and back", TestRoleSwitchesThereAndBack)
	t.Run("positions", TestRoleSwitchNeedsItsPosition)
	t.Run("within a standby", TestStandbySwitchesWithinItself)
}

func TestRoleSwitchesThereAndBack(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := roleWorld(t, fsm.KindDemote, plainDocument, tuning{})
		wantCode(t, "an operator's demotion", f.ask(api.SwitchStart, api.SwitchStartRequest{HostGroup: "orders", Kind: fsm.KindDemote, Reason: "r"}, nil), api.InvalidSwitch)
		byProxy := api.ClusterDatasourcesSwitchRequest{HostGroup: "orders", Kind: fsm.KindDemote, Reason: "r"}
		wantCode(t, "a proxy's demotion", send(t, f.proxies[0].client, api.ClusterDatasourcesSwitch, nil, byProxy, nil), api.InvalidSwitch)
		for _, kind := range slices.Repeat([]string{fsm.KindDemote, fsm.KindPromote}, 2) {
			f.tape.clear()
			change := f.nextEpoch("99")
			wantCode(t, "the dry run", f.leader().keeper.Load().switches.CheckRole(within(t), "orders", kind, fsm.SiteChange{From: change.From, To: change.To}), api.OK)
			s := f.ended(f.startRole(kind, change))
			wantStates(t, s, wayDone...)
			if took := stepTime(s, fsm.StateDone).Sub(s.Steps[0].Time); took > 20*time.Millisecond {
				t.Errorf("%s waited for %v", kind, took)
			}
			f.wantRole(roleAfter[kind])
			for _, order := range f.tape.of("") {
				carriesRole := order.name == api.PromoteDatasource || order.name == api.RecoverWritingProxyDatasource
				if carriesRole && !strings.Contains(string(order.body), roleAfter[kind]) || order.stamped && (order.to == "a1" || order.to == "a2") {
					t.Errorf("%s: %s", kind, order)
				}
			}
		}
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
	})
}

// R48: exactly the source's final position, confirmed by the fence, and on a second server.
func TestRoleSwitchNeedsItsPosition(t *testing.T) {
	t.Parallel()
	lag := func(f *rig) {
		for _, a := range f.agents[1:] {
			a.set(func(a *actor) { a.received, a.applied = "0-1-98", "0-1-98" })
		}
	}
	fence := func(change func(*api.AgentState)) func(*rig) {
		return func(f *rig) { f.agents[0].set(func(a *actor) { a.amend(api.FenceDatasource, change) }) }
	}
	for name, test := range map[string]struct {
		kind, last, state string
		code              api.Code
		arrange           func(*rig)
	}{
		"behind":          {fsm.KindPromote, "100", fsm.StateStopping, api.BinlogInconsistent, nil},
		"ahead":           {fsm.KindPromote, "98", fsm.StateCatchingUp, api.BinlogInconsistent, nil},
		"promoted alone":  {fsm.KindPromote, "99", fsm.StateCatchingUp, api.MayLoseWrites, lag},
		"demoted alone":   {fsm.KindDemote, "99", fsm.StateCatchingUp, api.MayLoseWrites, lag},
		"still following": {fsm.KindPromote, "99", fsm.StateFencing, api.FenceFailed, fence(func(s *api.AgentState) { s.Following = true })},
		"dead":            {fsm.KindDemote, "99", fsm.StateCatchingUp, api.FenceFailed, fence(func(s *api.AgentState) { s.Dead, s.Alive = true, false })},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			f, _ := roleWorld(t, test.kind, plainDocument, steady)
			if test.arrange != nil {
				test.arrange(f)
			}
			s := f.ended(f.startRole(test.kind, f.nextEpoch(test.last)))
			wantStates(t, s, undoneFrom(test.state)...)
			if s.Code != test.code || len(f.tape.of(api.RestoreDatasource)) != 1 || len(f.tape.of(api.ResumeDatasource)) != 0 {
				t.Errorf("it ended with %d: %s", s.Code, s.Error)
			}
			f.wantRole(roleBefore[test.kind])
		})
	}
}

// atEachStep holds both kinds of switches in each step that gives an order.
func atEachStep(t *testing.T, content string, disturb func(f *rig, id, kind string, release func())) {
	for kind := range roleAfter {
		for _, step := range []struct {
			state, order string
			at           func(*rig) *actor
		}{
			{fsm.StatePreflight, api.PreflightDatasource, primary},
			{fsm.StateStopping, api.StopWritingProxyDatasource, first},
			{fsm.StateFencing, api.FenceDatasource, primary},
			{fsm.StateCatchingUp, api.StateFetch, candidate},
			{fsm.StatePromoting, api.PromoteDatasource, primary},
			{fsm.StateSwitching, api.SwitchProxyDatasource, first},
			{fsm.StateRecovering, api.RecoverWritingProxyDatasource, first},
		} {
			if kind == fsm.KindPromote && step.state == fsm.StatePreflight {
				step.state, step.order = fsm.StateStopping, api.StateFetch
			}
			simnet.Run(t, kind+" "+step.state+" "+step.order, func(t *testing.T) {
				f, _ := roleWorld(t, kind, content, tuning{waits: holding})
				f.agents[2].on(api.StateFetch, refuses(api.NotReady, "only the other replica answers"))
				entered, release := step.at(f).block(step.order)
				defer release()
				id := f.startRole(kind, f.nextEpoch("99"))
				arrived(t, entered)
				eventually(t, "the record is in "+step.state, func() bool { return f.state().Switch(id).State == step.state })
				disturb(f, id, kind, release)
			})
		}
	}
}

func TestRoleSwitchSurvivesItsLeader(t *testing.T) {
	t.Parallel()
	atEachStep(t, plainDocument, func(f *rig, id, kind string, _ func()) {
		f.members[0].stop()
		f.members[0].replaceKeeper()
		wantStates(f.t, f.ended(id), wayDone...)
		f.wantRole(roleAfter[kind])
	})
}

func TestRoleSwitchLosesItsPrimary(t *testing.T) {
	t.Parallel()
	atEachStep(t, autoDocument(""), func(f *rig, id, kind string, release func()) {
		role, end := roleBefore[kind], fsm.StateRolledBack
		if f.state().Switch(id).Committed() {
			role, end = roleAfter[kind], fsm.StateSuperseded
		}
		f.kill()
		if s := f.ended(id); s.State != end {
			f.t.Errorf("it is %s, want %s", s.State, end)
		}
		release()
		f.awaitOtherPrimary()
		f.wantRole(role)
	})
}

func (f *rig) awaitOtherPrimary() {
	f.t.Helper()
	eventually(f.t, "another server is the primary", func() bool {
		g := f.state().Group("orders")
		return g.Writable != 0 && g.OpenSwitch == ""
	})
}

// R50: neither a reader nor a proxy that cannot drain holds back a site whose source is lost.
func TestRoleSwitchWithoutSource(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := roleWorld(t, fsm.KindPromote, plainDocument, short)
		f.proxies[0].set(func(p *actor) { p.inFlight = []api.InFlight{{Client: "reports", ForMS: 60_000}} })
		f.proxies[0].on(api.StopWritingProxyDatasource, silent)
		f.proxies[0].beat()
		wantCode(t, "a planned move", f.leader().keeper.Load().switches.CheckRole(within(t), "orders", fsm.KindPromote, f.nextEpoch("99")), api.PreflightFailed)
		s := f.ended(f.startRole(fsm.KindPromote, fsm.SiteChange{From: 1, To: 9, MayBeLost: "the last second"}))
		wantStates(t, s, wayDone...)
		if s.MayBeLost != "the last second" || !bodyOf[api.FenceDatasourceRequest](t, f.tape.of(api.FenceDatasource)[0]).Drain {
			t.Errorf("it did not drain, or recorded the loss as %q", s.MayBeLost)
		}
		f.wantRole(fsm.SiteMain)
	})
}

func TestStandbySwitchesWithinItself(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := roleWorld(t, fsm.KindPromote, plainDocument, steady)
		f.agents[1].on(api.PromoteDatasource, func(ctx context.Context, g given) (any, error) {
			if g.nth == 1 {
				return api.AgentState{ReadOnly: true}, nil
			}
			return f.agents[1].usual(ctx, g)
		})
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		if n := len(f.tape.of(api.PromoteDatasource)); n != 2 {
			t.Errorf("%d orders to promote, want another after the one that did not start the channel", n)
		}
		f.wantRole(fsm.SiteStandby)
	})
}

// R49: an older daemon would write.
func TestStandbyGrantsNothingToOldDaemons(t *testing.T) {
	t.Parallel()
	for kind := range roleAfter {
		simnet.Run(t, kind, func(t *testing.T) {
			f, _ := roleWorld(t, kind, plainDocument, steady)
			for _, a := range []*actor{f.proxies[0], f.agents[2]} {
				a.set(func(a *actor) { a.tooOld = true })
				if granted := len(a.beat().Grants) > 0; granted != (kind == fsm.KindDemote) {
					t.Errorf("%s is granted: %v", a.id, granted)
				}
				if kind == fsm.KindDemote {
					wantCode(t, "a demotion with "+a.id, f.leader().keeper.Load().switches.CheckRole(within(t), "orders", kind, f.nextEpoch("99")), api.UpgradeFirst)
				}
				a.set(func(a *actor) { a.tooOld = false })
				a.beat()
			}
		})
	}
}

// A read-only primary without an agent is replaced only at a standby whose replicas receive nothing new.
func TestStandbyWithoutItsAgent(t *testing.T) {
	t.Parallel()
	for _, role := range []string{fsm.SiteStandby, fsm.SiteFrozen} {
		simnet.Run(t, role, func(t *testing.T) {
			f, silence := roleWorld(t, fsm.KindDemote, autoDocument(""), short)
			f.setSite(fsm.Site{Role: role})
			f.wantRole(role)
			silence(f.agents[0])
			patience := time.Duration(f.state().Group("orders").Settings.HungAfter)
			for _, received := range []string{"0-1-100", "0-1-101"} {
				if role == fsm.SiteStandby {
					f.agents[1].set(func(a *actor) { a.received = received })
				}
				wait.Sleep(t.Context(), patience*2/3)
			}
			if switches := f.state().Switches(); len(switches) > 0 {
				t.Fatalf("a failover began: %s", switches[0].Reason)
			}
			if role == fsm.SiteStandby {
				eventually(t, "a failover begins", func() bool { return len(f.state().Switches()) > 0 })
			}
		})
	}
}

// An agent's clean stop leaves the channel running, so an idle source is no reason for a failover.
func TestIdleStandbyOutlastsItsAgentsStop(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := roleWorld(t, fsm.KindDemote, "edition: 2\n"+autoDocument(""), short)
		f.setSite(fsm.Site{Role: fsm.SiteStandby})
		f.wantRole(fsm.SiteStandby)
		f.agents[0].givesNotice()
		silence(f.agents[0])
		wait.Sleep(t.Context(), 2*time.Duration(f.state().Group("orders").Settings.HungAfter))
		if switches := f.state().Switches(); len(switches) > 0 {
			t.Fatalf("a failover began: %s", switches[0].Reason)
		}
	})
}

// R25, R48: the record says standby in epoch 1.
func TestThawRecallsRole(t *testing.T) {
	t.Parallel()
	main := func(epoch uint64) api.SiteRole { return api.SiteRole{Role: api.SiteMain, Epoch: epoch} }
	for name, test := range map[string]struct {
		remembered [3]api.SiteRole
		want       string
	}{
		"no agent heard of the demotion": {[3]api.SiteRole{main(0)}, fsm.SiteStandby},
		"promoted since":                 {[3]api.SiteRole{main(2), main(2), {Role: api.SiteStandby, Epoch: 1}}, fsm.SiteMain},
		"demoted again":                  {[3]api.SiteRole{{Role: api.SiteStandby, Epoch: 3}, main(2), main(2)}, fsm.SiteStandby},
		"frozen since":                   {[3]api.SiteRole{main(2), {Role: api.SiteFrozen, Epoch: 2}, main(2)}, fsm.SiteFrozen},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			f, _ := roleWorld(t, fsm.KindPromote, plainDocument, shortLived)
			f.raise(1)
			for i, a := range f.agents {
				a.beat() // no grant is on its way any more
				a.remembers(5, 5, db0)
				a.set(func(a *actor) { a.site = test.remembered[i] })
			}
			f.thawed()
			f.wantRole(test.want)
		})
	}
}

// The source's word decides which events run after a promotion, and not a former primary of the standby.
func TestRoleSwitchWakesEvents(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := roleWorld(t, fsm.KindPromote, plainDocument, steady)
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		site := f.state().Group("orders").Site
		site.SetSourceEvents([]string{"shop.tick", "shop.dropped"})
		f.setSite(site)
		shows(f.agents[0], api.ClientView{Events: []string{"shop.off"}})
		shows(f.agents[1], api.ClientView{Asleep: []string{"shop.off", "shop.tick"}})
		beatOnce(f.agents)
		if woken := f.agents[1].beat().Grants[0].Events; woken != nil {
			t.Errorf("a standby is to enable %v", woken)
		}
		wantStates(t, f.ended(f.startRole(fsm.KindPromote, f.nextEpoch("99"))), wayDone...)
		if woken := f.agents[1].beat().Grants[0].Events; !slices.Equal(woken, []string{"shop.tick"}) {
			t.Errorf("the promoted primary is to enable %v", woken)
		}
	})
}

func (f *rig) setSite(to fsm.Site) {
	f.t.Helper()
	change := &fsm.ChangeSite{Group: "orders", From: f.state().Group("orders").Site, To: to}
	if _, err := feature.Refused(f.leader().node.Propose(within(f.t), fsm.Header{}, change)); err != nil {
		f.t.Fatal(err)
	}
}
