package keeper

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestFailoverPassesOverAFullReplica(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), short)
		f.beating()
		for _, p := range f.proxies {
			p.set(func(p *actor) { p.noLogin = map[string]string{db1: "1040 Too many connections"} })
			p.beat()
		}
		if obstacles := f.group().Detail.Obstacles; len(obstacles) > 0 {
			t.Errorf("the other replica could take over: %v", obstacles)
		}
		f.kill()
		if s := f.opened(); s.State != fsm.StateDone || f.state().Group("orders").Writable != 2 {
			t.Errorf("the failover: %+v", s)
		}
	})
}

// TestObstacles: what would refuse a failover is said while the primary lives, in status, in the group and in a
// dry run.
func TestObstacles(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), short)
		silence := f.beating()
		said := func(what string) func() bool {
			return func() bool {
				var dry api.SwitchDryRunAnswer
				f.must(api.SwitchDryRun, api.SwitchStartRequest{HostGroup: "orders", ToIndex: api.AnyIndex, Kind: api.KindFailover, Reason: "r"}, &dry)
				return strings.Contains(f.problems(), "host group orders would not fail over automatically: "+what) && strings.Contains(strings.Join(f.group().Detail.Obstacles, "; "), what) && strings.Contains(dry.Automatic, what)
			}
		}
		if g := f.group().Detail; len(g.Obstacles) != 0 || strings.Contains(f.problems(), "would not fail over") {
			t.Fatalf("nothing is in its way: %v\n%s", g.Obstacles, f.problems())
		}
		for _, p := range f.proxies {
			p.set(func(p *actor) { p.noLogin = map[string]string{db1: "1045 Access denied", db2: "1045 Access denied"} })
		}
		eventually(t, "the refused account is said", said("0 of 2 proxies could vote for it: p1 cannot log in to "+db1+" (1045 Access denied); p2"))
		if text := f.problems(); !strings.Contains(text, "server "+db2+" of host group orders: the probes of proxies cannot log in from p1, p2: 1045 Access denied") {
			t.Errorf("problems:\n%s", text)
		}
		for _, p := range f.proxies {
			p.set(func(p *actor) { p.noLogin = nil })
		}
		eventually(t, "nothing is in its way again", func() bool { return len(f.group().Detail.Obstacles) == 0 })
		for _, a := range f.agents[1:] {
			a.set(func(a *actor) { a.unfit = "it is errant" })
		}
		eventually(t, "why nobody can take over is said", said("there is no semi-sync replica"))
		for _, a := range f.agents[1:] {
			a.set(func(a *actor) { a.unfit = "" })
		}
		eventually(t, "nothing is in its way again", func() bool { return len(f.group().Detail.Obstacles) == 0 })
		f.agents[1].set(func(a *actor) { a.forgot = true })
		eventually(t, "the agent without a memory is said", said(db1+" may have received more than it has"))
		f.agents[1].set(func(a *actor) { a.forgot = false })
		silence(f.agents[2])
		eventually(t, "the silent replica is said", said("the agent of the semi-sync replica "+db2+" is silent"))
	})
}

func TestADryRunSeesThatNoReplicaApplies(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), short)
		for i, want := range []string{"", "the SQL thread of every semi-sync replica has failed"} {
			f.agents[i+1].set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) {
					b.Receiving, b.Findings = true, []api.Finding{{Kind: "replication-broken", Text: "error 1062"}}
				}
			})
			f.agents[i+1].beat()
			var dry api.SwitchDryRunAnswer
			f.must(api.SwitchDryRun, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Reason: "r"}, &dry)
			if dry.Automatic != want {
				t.Errorf("with %d broken replicas: got %q, want %q", i+1, dry.Automatic, want)
			}
		}
	})
}

// TestRefusedFailoversAreSaid, with the reason and how many there were, until there is a primary again.
func TestRefusedFailoversAreSaid(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		veto := short
		veto.config = func(c *Config) {
			short.config(c)
			c.Hooks = []hook.Spec{{Name: "freeze", On: []string{"switch/before"}, Program: []string{"/bin/false"}, Veto: true}}
		}
		f := world(t, 1, autoDocument(""), veto)
		f.beating()
		if g := f.group().Detail; len(g.Vetoes) != 1 || g.Vetoes[0] != "freeze" {
			t.Errorf("hooks that may refuse: %v", g.Vetoes)
		}
		f.kill()
		eventually(t, "the refused failovers are said", func() bool {
			text := f.problems()
			return strings.Contains(text, "host group orders: its primary is gone, and 2 failovers were refused") && strings.Contains(text, "a hook said no: freeze")
		})
		if last := f.group().Detail.Refused; last == nil || last.Failovers < 2 || last.Code != api.HookVeto {
			t.Errorf("refused last: %+v", last)
		}
		f.agents[0].set(func(a *actor) { a.dead = false })
		eventually(t, "it is over", func() bool { return !strings.Contains(f.problems(), "refused, the last") })
		if f.state().Group("orders").Writable != 0 || f.state().Switch("orders-1").State != fsm.StateRolledBack {
			t.Error("it was failed over")
		}
	})
}

// TestUnreadableMarkIsAnObstacle (R27): the keepers announce the refusal while the primary lives, and the remedy works.
func TestUnreadableMarkIsAnObstacle(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		replica := f.agents[2]
		replica.set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.HighWater = "0-1" } })
		replica.beat()
		replica.set(func(a *actor) { a.says = nil })
		named := func() bool {
			return strings.Contains(strings.Join(f.group().Detail.Obstacles, "; "), "what "+db2+" had received cannot be read")
		}
		eventually(t, "the obstacle is named", named)
		if s := f.ended(f.startSwitch(1)); s.State != fsm.StateDone {
			t.Fatalf("the planned switch ended in %s: %s", s.State, s.Error)
		}
		eventually(t, "the obstacle is gone", func() bool { return !named() })
	})
}

// TestLastProxyIsCritical: one lost proxy is a warning, but without any the group's clients have no way in.
func TestLastProxyIsCritical(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), tuning{config: func(c *Config) {
			short.config(c)
			c.LostAfter = 2 * time.Second
		}})
		silence := f.beating()
		outage := func() bool {
			var view api.ClusterViewAnswer
			f.must(api.ClusterView, struct{}{}, &view)
			return slices.ContainsFunc(view.Findings, func(found api.Finding) bool {
				return found.Severity == api.SeverityCritical && found.Group == "orders" && strings.Contains(found.Text, "no proxy of shop is up")
			})
		}
		silence(f.proxies[0])
		eventually(t, "one lost proxy is no outage", func() bool { return f.status("p1") == api.StatusLost && !outage() })
		silence(f.proxies[1])
		eventually(t, "the outage is said", outage)
		eventually(t, "the lack of votes is said", func() bool { return strings.Contains(f.problems(), "automatically: no proxy holds a lease") })
		defer f.proxies[1].keepBeating()()
		eventually(t, "one proxy ends the outage", func() bool { return f.status("p2") == api.StatusUp && !outage() })
	})
}

func TestUnreviewedFailoverNamesItsLoss(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument("  policy: available\n"), short)
		silence := f.beating()
		silence(f.agents[2])
		f.agents[2].stop()
		f.agents[2].disconnected()
		f.kill()
		eventually(t, "status names the loss", func() bool {
			_, loss, _ := strings.Cut(f.findingText("failover-unreviewed"), "acknowledged writes may be lost")
			return strings.Contains(loss, db2)
		})
	})
}
