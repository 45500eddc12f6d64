package keeper

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

type heartbeat = api.AgentHeartbeatRequest

// trouble is something that is wrong with db1, which would otherwise be the first choice.
type trouble struct {
	settings string
	says     func(*heartbeat)
	compared *fsm.Verification
	keeps    string // the duties that db1 still gets
}

func differing(drifted ...string) *fsm.Verification {
	sides := []fsm.Side{{Servers: []string{db0, db2}}, {Servers: []string{db1}}}
	return &fsm.Verification{Group: "orders", Differences: []fsm.Difference{{Table: "shop.items", Sides: sides, Drifted: drifted}}}
}

// lacking is a table that the primary has, and these replicas lack.
func lacking(replicas ...string) *fsm.Verification {
	having := slices.DeleteFunc([]string{db0, db1, db2}, func(address string) bool { return slices.Contains(replicas, address) })
	sides := []fsm.Side{{Servers: having}, {Servers: replicas}}
	return &fsm.Verification{Group: "orders", Differences: []fsm.Difference{{Kind: api.DifferentTable, Table: "shop.items", Sides: sides}}}
}

var troubles = map[string]trouble{
	"none":              {keeps: "failover switchover reads ready"},
	"never":             {settings: "  never: " + db1 + "\n", keeps: "reads ready"},
	"another preferred": {settings: "  prefer: " + db2 + "\n", keeps: "reads ready"},
	"another zone":      {says: func(b *heartbeat) { b.Zone = "far" }, keeps: "reads ready"},
	"disputed rows":     {compared: differing(), keeps: "reads ready"},
	"missing rows":      {compared: lacking(db1), settings: "  prefer: " + db1 + "\n"},
	"drift":             {compared: differing(db1)},
	"a crash":           {settings: "  verify_every: 24h\n", says: func(b *heartbeat) { b.LastCrash = 5 }, keeps: "reads ready"},
	"errant":            {says: func(b *heartbeat) { b.Role, b.Position = "replica", "0-1-99,7-"+b.ServerID+"-1" }},
	"unfit":             {says: func(b *heartbeat) { b.Unfit = "it cannot replicate" }},
	"stopping":          {says: func(b *heartbeat) { b.Stopping = "1" }},
	"dead":              {says: func(b *heartbeat) { b.Dead, b.MySQL.Status = true, 0 }, keeps: "ready"}, // its agent fails /memberz
	"stalled":           {says: func(b *heartbeat) { b.StalledMS = 60_000 }, keeps: "reads"},
	"a filter":          {says: func(b *heartbeat) { b.Clients.Filters = map[string]string{"replicate_ignore_db": "shop"} }},
	"another sql_mode":  {says: func(b *heartbeat) { b.Clients.Settings["sql_mode"] = "ANSI" }, keeps: "ready"},
	"a damaged table":   {says: func(b *heartbeat) { b.Clients.Damaged = map[string]string{"shop.items": "1877"} }},
	"an older series":   {says: func(b *heartbeat) { b.ServerVersion = "10.6.1" }, keeps: "reads ready"},
	"some lag":          {says: func(b *heartbeat) { b.LastLagMS = 1000 }, keeps: "failover reads ready"},
	"preferred, but far behind": {
		settings: "  prefer: " + db1 + "\n", says: func(b *heartbeat) { b.LastLagMS, b.Applied = 60_000, "0-1-1" }, keeps: "reads ready",
	},
	"delayed":  {says: func(b *heartbeat) { b.DelayS, b.Applied = 60, "0-1-1" }, keeps: "ready"},
	"an alarm": {says: func(b *heartbeat) { b.Alarm = "the disk is slow" }, keeps: "failover switchover reads ready"},
}

func troubledWorld(t *testing.T, wrong trouble) *rig {
	f := world(t, 1, autoDocument(wrong.settings), short)
	for i, a := range f.agents {
		a.set(func(a *actor) {
			a.serverID = strconv.Itoa(i + 1)
			a.says = func(b *heartbeat) {
				b.KnowsFlavor, b.Zone, b.ServerVersion, b.Clients = true, "near", "10.11.9", new(mode(""))
				if i == 1 && wrong.says != nil {
					wrong.says(b)
				}
			}
		})
	}
	f.beating()
	if wrong.compared != nil {
		for _, command := range []fsm.Command{&fsm.RaiseFeatureLevel{Level: fsm.ChecksLevel}, &fsm.RecordVerify{Record: *wrong.compared}} {
			eventually(t, "the comparison is recorded", func() bool {
				_, err := feature.Refused(f.leader().node.Propose(t.Context(), fsm.Header{}, command))
				return err == nil
			})
		}
	}
	eventually(t, "a schedule of comparisons has begun", func() bool {
		g := f.state().Group("orders")
		return g.Settings.VerifyEvery == 0 || fsm.VerificationOf(f.state(), g).Scheduled != 0
	})
	time.Sleep(time.Second)
	return f
}

// servesReads reports whether a proxy that splits reads may send them to db1.
func (f *rig) servesReads() bool {
	p := f.proxies[0]
	p.beating <- struct{}{}
	defer func() { <-p.beating }()
	beat := api.ProxyHeartbeatRequest{
		ClusterName: "shop", Address: p.hello.Address, Status: api.StatusUp, Incarnation: p.hello.Incarnation, Reads: map[string]api.ReadReport{"orders": {}},
	}
	p.set(func(p *actor) {
		p.seq++
		beat.Seq, beat.ConfVersion = p.seq, p.confVersion
	})
	var answer api.HeartbeatAnswer
	if err := send(f.t, p.client, api.ProxyHeartbeat, nil, beat, &answer); err != nil {
		f.t.Fatal(err)
	}
	return only(f.t, answer).Readers[1].Unfit == ""
}

func (f *rig) primaryAfterCleanStop() string {
	f.agents[0].set(func(a *actor) {
		usual := a.says
		a.says = func(b *heartbeat) {
			usual(b)
			b.Stopping = "0"
		}
	})
	eventually(f.t, "the primary has moved", func() bool { return f.state().Group("orders").Writable != 0 })
	return f.group().Primary
}

func TestCleanStopWaitsForTheSoundReplica(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := troubledWorld(t, troubles["disputed rows"])
		f.agents[2].on(api.PreflightDatasource, finding("lag"))
		time.AfterFunc(time.Second, func() { f.agents[2].on(api.PreflightDatasource, nil) })
		if got := f.primaryAfterCleanStop(); got != db2 {
			t.Errorf("a moment's lag of %s promoted %s", db2, got)
		}
	})
}

func TestCleanRestartOutwaitsADriftedReplica(t *testing.T) {
	t.Parallel()
	for booted, promoted := range map[time.Duration]bool{0: false, time.Second: false, 2 * time.Minute: true} {
		simnet.Bubble(t, func(t *testing.T) {
			f := troubledWorld(t, trouble{settings: "  never: " + db2 + "\n", compared: differing(db1)})
			f.agents[0].announcesStop("0")
			if booted > 0 {
				f.agents[0].set(func(a *actor) { a.says = func(b *heartbeat) { b.BootedMS = booted.Milliseconds() } })
			}
			f.kill()
			time.Sleep(3 * time.Second)
			if got := f.group().Primary; (got == db1) != promoted {
				t.Errorf("%v after a reboot, the primary is %s", booted, got)
			}
		})
	}
}

func TestNoReplicaThatLacksRowsReplacesThePrimary(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := troubledWorld(t, trouble{compared: lacking(db1, db2)})
		for _, to := range []int{api.AnyIndex, 2} {
			if dry := f.dryRun(api.SwitchStartRequest{ToIndex: to}); dry.Would || !strings.Contains(dry.Error, "--accept-differences") {
				t.Errorf("a switchover to %d: %+v", to, dry)
			}
			if dry := f.dryRun(api.SwitchStartRequest{ToIndex: to, AcceptDifferences: true}); !dry.Would {
				t.Errorf("an accepted switchover to %d: %s", to, dry.Error)
			}
			if dry := f.dryRun(api.SwitchStartRequest{ToIndex: to, Kind: api.KindFailover}); dry.Code != api.MayLoseWrites {
				t.Errorf("a failover to %d: %d %s", to, dry.Code, dry.Error)
			}
		}
		f.agents[0].announcesStop("0")
		f.hears(f.agents[0], true, "it stays the primary: "+db1+": it lacks rows")
		f.agents[0].announcesStop("")
		f.kill()
		time.Sleep(3 * time.Second)
		if switches := f.state().Switches(); len(switches) > 0 || !f.agents[0].beat().NoFailover {
			t.Fatalf("the primary's start waits for a failover; the switches are %+v", switches)
		}
		if s := f.ended(f.failOver(api.AnyIndex, fsm.PolicyAvailable)); s.State != fsm.StateDone || !strings.Contains(s.MayBeLost, "shop.items") {
			t.Errorf("the accepted loss: %+v", s)
		}
	})
}

func TestABarHoldsForANamedCandidate(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := troubledWorld(t, trouble{settings: "  never: " + db2 + "\n", says: func(b *heartbeat) { b.HungMS = 1 }})
		if dry := f.dryRun(api.SwitchStartRequest{ToIndex: 1}); !strings.Contains(dry.Error, "it does not answer its agent") {
			t.Errorf("to a replica that hangs: %+v", dry)
		}
		if dry := f.dryRun(api.SwitchStartRequest{ToIndex: 2}); !dry.Would {
			t.Errorf("to a replica in never: %s", dry.Error)
		}
	})
}

func TestADryRunNamesAStoppedApplier(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := troubledWorld(t, trouble{says: func(b *heartbeat) { b.Findings = []api.Finding{{Kind: "applier-stopped"}} }})
		if dry := f.dryRun(api.SwitchStartRequest{ToIndex: 2}); !strings.Contains(strings.Join(dry.Warnings, ""), "has stopped on "+db1) {
			t.Errorf("got %+v", dry.Warnings)
		}
	})
}

func TestNoSuccessor(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := troubledWorld(t, trouble{settings: "  never: " + db2 + "\n", says: troubles["dead"].says})
		dry := f.dryRun(api.SwitchStartRequest{ToIndex: api.AnyIndex})
		if want := db1 + ": its server is dead; " + db2 + ": it is in never"; dry.Code != api.NoCandidate || !strings.Contains(dry.Error, want) {
			t.Errorf("got %d %q, want %q", dry.Code, dry.Error, want)
		}
	})
}

// A failover chooses again once the replicas have stopped receiving. That choice must heed the same conditions.
func TestFailoverPassesOverAStalledReplica(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := troubledWorld(t, trouble{})
		f.agents[1].on(api.StopReceivingDatasource, func(ctx context.Context, g given) (any, error) {
			f.agents[1].set(func(a *actor) { a.says = troubles["stalled"].says })
			f.agents[1].beat()
			return f.agents[1].usual(ctx, g)
		})
		f.kill()
		if s := f.opened(); s.State != fsm.StateDone || s.To != db2 {
			t.Errorf("%s to %s: %s", s.State, s.To, s.Error)
		}
	})
}

func TestDutiesOfATroubledReplica(t *testing.T) {
	t.Parallel()
	for name, wrong := range troubles {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				f := troubledWorld(t, wrong)
				gets := map[string]bool{
					"failover": f.dryRun(api.SwitchStartRequest{Kind: api.KindFailover, ToIndex: api.AnyIndex}).To == db1,
					"reads":    f.servesReads(),
					"ready":    only(t, f.agents[1].beat()).Membership.Lacks == "",
				}
				planned := f.dryRun(api.SwitchStartRequest{ToIndex: api.AnyIndex})
				gets["switchover"] = planned.To == db1
				if !planned.Would || len(planned.Candidates) != 2 || planned.Candidates[0].Address != planned.To {
					t.Errorf("the dry run of a switchover: %+v", planned)
				}
				if got := f.primaryAfterCleanStop(); got != planned.To {
					t.Errorf("a clean stop promoted %s, and zeroctl would take %s", got, planned.To)
				}
				for duty, got := range gets {
					if want := slices.Contains(strings.Fields(wrong.keeps), duty); got != want {
						t.Errorf("%s: %v, want %v", duty, got, want)
					}
				}
			})
		})
	}
}
