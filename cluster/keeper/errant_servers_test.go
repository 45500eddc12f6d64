package keeper

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestErrantServerDoesNotKeepFailoversOut: a server that waits for a rebuild has
// nothing of what the lost primary acknowledged; a lossless failover goes on (R19).
func TestErrantServerDoesNotKeepFailoversOut(t *testing.T) {
	for _, test := range []struct {
		name   string
		binlog *api.Binlog
		want   string
		says   string // with the choice
	}{
		{"errant", &api.Binlog{GTIDBinlogState: "0-3-7"}, fsm.StateDone, ""},
		{"errant, and ahead", &api.Binlog{GTIDBinlogState: "0-3-700"}, fsm.StateDone, db2 + " has 0-3-700, which " + db1 + " lacks, and is ignored"},
		{"nobody knows what it has", nil, fsm.StateRolledBack, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, autoDocument(""), short)
				f.agents[2].on(api.StopReceivingDatasource, func(_ context.Context, g given) (any, error) {
					return api.AgentState{Address: db2, ServerID: "3", Incarnation: "a2-1", Stamp: g.stamp, Outside: true, ReadOnly: true, Unfit: "it is errant", Binlog: test.binlog}, nil
				})
				f.beating()
				f.kill()
				s := f.opened()
				if s.State != test.want {
					t.Fatalf("%s: %s", s.State, s.Error)
				}
				for _, r := range s.Replicas {
					if r.Address == db2 && !strings.Contains(r.Note, "does not replicate: it is errant") {
						t.Errorf("the record does not say it: %+v", r)
					}
				}
				said := ""
				for _, c := range s.Checks {
					if c.Rule == ruleChoice {
						said = c.Detail
					}
				}
				if !strings.Contains(said, test.says) || strings.Contains(said, "is ignored") != (test.says != "") {
					t.Errorf("with the choice the record says %q, want %q", said, test.says)
				}
				if s.State == fsm.StateDone && s.To != db1 {
					t.Errorf("%s was promoted", s.To)
				}
			})
		})
	}
}

// TestAbsentAgentDelaysNothing: nobody waits for the agent of a replica that is not
// there, or whose host went away without a word.
func TestAbsentAgentDelaysNothing(t *testing.T) {
	for _, test := range []struct {
		name  string
		leave func(f *rig, silence func(*actor))
	}{
		{"gone", func(f *rig, silence func(*actor)) { silence(f.agents[2]); f.agents[2].stop() }},
		{"silent, its connection stands", func(f *rig, silence func(*actor)) {
			silence(f.agents[2])
			f.agents[2].on(api.FollowDatasource, func(ctx context.Context, _ given) (any, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			})
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, tuning{config: short.config, waits: func(w *switching.Waits) { stubborn(w); w.Grace = time.Minute }})
				test.leave(f, f.beating())
				k := f.leader().keeper.Load()
				eventually(t, "its lease is over", func() bool {
					return k.fleet.Presence.Agent(db2).Silent && k.fleet.Presence.Age() > k.cfg.timing().Lease
				})
				s := f.ended(f.startSwitch(1))
				if s.State != fsm.StateDone {
					t.Fatalf("%s: %s", s.State, s.Error)
				}
				for _, step := range s.Steps {
					if step.State == fsm.StateRepointing && step.TookMS > 10_000 { // each wait takes a minute
						t.Errorf("repointing took %.0f ms: %s", step.TookMS, s.Steps[len(s.Steps)-2].Note)
					}
				}
			})
		})
	}
}

// TestPrimaryWithoutAnAgent: nothing can fence it. It is never failed over, and that
// is said, not tried again and again.
func TestPrimaryWithoutAnAgent(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, short)
		f.must(api.ConfigPush, api.ConfigPushRequest{Content: autoDocument("")}, nil)
		f.agents = append(f.agents, f.agent("a1", db1, "server-1"), f.agent("a2", db2, "server-2"))
		f.proxies = append(f.proxies, f.proxy("p1"))
		f.beating()
		f.problem("nothing can fence it")
		f.proxies[0].set(func(p *actor) { p.failing = true })
		for _, a := range f.agents {
			a.set(func(a *actor) { a.receiving = false })
		}
		k := f.leader().keeper.Load()
		eventually(t, "the evidence is complete", func() bool {
			return k.switches.Survey.Diagnose(f.state(), f.state().Group("orders")).Gone
		})
		asked := time.Now()
		eventually(t, "the detector has looked again", func() bool { return time.Since(asked) > 4*k.cfg.HeartbeatInterval })
		if list := f.state().Switches(); len(list) != 0 {
			t.Errorf("a switch was requested: %+v", list[0])
		}
		if alarm := f.group().Datasources[0].Alarm; !strings.Contains(alarm, "never failed over") {
			t.Errorf("group show says %q", alarm)
		}
	})
}
