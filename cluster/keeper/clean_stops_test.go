package keeper

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func (a *actor) announcesStop(id string) {
	a.set(func(a *actor) { a.says = func(beat *api.AgentHeartbeatRequest) { beat.Stopping = id } })
	a.beat()
}

// hears waits for a verdict on an agent's stop.
func (f *rig) hears(a *actor, ready bool, text string) {
	f.t.Helper()
	eventually(f.t, a.id+" hears: "+text, func() bool {
		v := only(f.t, a.beat()).Stop
		return v != nil && v.Ready == ready && strings.Contains(v.Text, text)
	})
}

func sqlModes(modes ...string) func(*rig) {
	return func(f *rig) {
		for i, value := range modes {
			shows(f.agents[i], mode(value))
		}
		beatOnce(f.agents)
	}
}

func TestCleanStopOfThePrimary(t *testing.T) {
	t.Parallel()
	veto := tuning{config: func(c *Config) {
		c.Hooks = []hook.Spec{{Name: "gate", On: []string{"switch/before"}, Program: []string{"/bin/false"}, Veto: true}}
	}}
	for name, test := range map[string]struct {
		content           string
		tune              tuning
		before            func(*rig)
		says              string
		primary, switches int
	}{
		"plain":                {autoDocument(""), short, nil, "outside the semi-sync set", 1, 1},
		"prefer":               {autoDocument("") + "    switch:\n      prefer: " + db2 + "\n", short, nil, db2 + " is the primary", 2, 1},
		"never":                {autoDocument("") + "    switch:\n      never: " + db1 + "\n", short, nil, db2 + " is the primary", 2, 1},
		"no auto_failover":     {plainDocument, short, nil, "auto_failover is false", 0, 0},
		"veto":                 {autoDocument(""), veto, nil, "gate", 0, 1},
		"a lagging replica":    {autoDocument(""), short, func(f *rig) { f.agents[1].on(api.PreflightDatasource, finding("lag")) }, db2 + " is the primary", 2, 1},
		"a stopping replica":   {autoDocument(""), short, func(f *rig) { f.agents[1].announcesStop("1") }, "last replica", 2, 1},
		"one changed sql_mode": {autoDocument(""), short, sqlModes("", "ANSI", ""), db2 + " is the primary", 2, 1},
		"a new sql_mode":       {autoDocument(""), short, sqlModes("", "ANSI", "ANSI"), db1 + " is the primary", 1, 1},
		"the whole site": {autoDocument(""), short, func(f *rig) {
			f.agents[1].announcesStop("1")
			f.agents[2].announcesStop("2")
		}, "no replica that may be promoted", 0, 0},
		"brake": {autoDocument(""), short, func(f *rig) { f.must(api.BrakeSet, api.BrakeRequest{On: true, Reason: "storm"}, nil) }, "storm", 0, 0},
		"maintenance": {autoDocument(""), short, func(f *rig) {
			f.must(api.GroupMaintenance, api.GroupMaintenanceRequest{HostGroup: "orders", On: true, Reason: "disks"}, nil)
		}, "disks", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, test.content, test.tune)
				f.beating()
				if test.before != nil {
					test.before(f)
				}
				f.agents[0].announcesStop("0")
				f.hears(f.agents[0], true, test.says)
				if stopping := only(t, f.proxies[0].beat()).Stopping; len(stopping) == 0 || stopping[0] != db0 {
					t.Errorf("the proxies expect the stops of %v", stopping)
				}
				if g := f.state().Group("orders"); g.Writable != test.primary || int(g.Generation) != test.switches || g.Pending.Switch != "" {
					t.Errorf("primary %d after %d switches, with %q unacknowledged", g.Writable, g.Generation, g.Pending.Switch)
				}
			})
		})
	}
}

// TestCleanStopOfReplicas (R30): a replica leaves only when another has its writes, and the last one stays.
func TestCleanStopOfReplicas(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		f.agents[1].set(func(a *actor) { a.received = "0-1-98" })
		f.agents[2].announcesStop("2")
		f.replicaIs(db2, fsm.ReplicaLeaving)
		for range 20 {
			f.hears(f.agents[2], false, "once another replica")
		}
		f.agents[1].set(func(a *actor) { a.received = "0-1-99" })
		f.hears(f.agents[2], true, "outside the semi-sync set")
		f.agents[1].announcesStop("1")
		f.hears(f.agents[1], true, "last replica")
		if g := f.state().Group("orders"); g.Replica(db1) != fsm.ReplicaMember || g.Replica(db2) != "" || g.Generation != 0 {
			t.Errorf("the record %v, after %d switches", g.Recorded, g.Generation)
		}
		f.agents[2].announcesStop("")
		f.replicaIs(db2, fsm.ReplicaMember)
	})
}

// Without replicas the primary's last commits would wait, and MySQL would have to be killed.
func TestReplicasStopAfterThePrimaryOfTheirSite(t *testing.T) {
	t.Parallel()
	for _, fences := range []bool{true, false} {
		simnet.Bubble(t, func(t *testing.T) {
			f, _ := apartWorld(t)
			for _, a := range f.agents {
				a.announcesStop(a.id)
			}
			f.hears(f.agents[0], true, "it stays the primary")
			f.keepsWaiting(f.agents[1], f.agents[2])
			f.agents[0].alsoSays(func(b *heartbeat) { b.ReadOnly = fences })
			if !fences {
				f.keepsWaiting(f.agents[1], f.agents[2])
				<-time.After(5 * time.Second)
			}
			<-time.After(time.Second)
			if v := only(t, f.agents[1].beat()).Stop; v == nil || !v.Ready {
				t.Errorf("the primary is read-only: %t; the replica hears %+v", fences, v)
			}
		})
	}
}

// A primary that fails the preflight stops at the time limit. Its failover leaves the group armed.
func TestFailoverAfterACleanStop(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		eventually(t, "the keeper has recorded its feature level", func() bool { return len(f.state().Members()) > 0 })
		f.agents[0].on(api.PreflightDatasource, finding("long transactions"))
		f.agents[0].announcesStop("0")
		f.hears(f.agents[0], false, "long transactions")
		f.kill()
		if s := f.opened(); s.Kind != api.KindFailover || s.State != fsm.StateDone || f.state().Group("orders").Pending.Switch != "" {
			t.Errorf("%+v", s)
		}
	})
}

// A failover passes over a stopping replica. During a major upgrade it keeps the primary's version while it can.
func TestFailoverDuringAPatchNight(t *testing.T) {
	t.Parallel()
	for servers, want := range map[string]int{"11.8.2 stopping 11.8.2": 2, "10.11.9 11.8.2 10.11.9": 2, "11.8.2 10.11.9 11.8.2": 2, "10.11.9 11.8.2 11.8.2": 1} {
		simnet.Bubble(t, func(t *testing.T) {
			f, _ := apartWorld(t)
			for i, version := range strings.Fields(servers) {
				f.agents[i].set(func(a *actor) { a.says = func(beat *api.AgentHeartbeatRequest) { beat.ServerVersion = version } })
				f.agents[i].beat()
				if version == "stopping" {
					f.agents[i].announcesStop("1")
				}
			}
			f.kill()
			if s := f.opened(); s.State != fsm.StateDone || s.ToIndex != want {
				t.Errorf("%s: %s, to %d: %s", servers, s.State, s.ToIndex, s.Error)
			}
		})
	}
}

// A proxy that unregisters while a switch orders it to hold writes is not waited for.
func TestProxyLeavesDuringASwitch(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		f.beating()
		p := f.proxies[0]
		ordered, release := p.block(api.StopWritingProxyDatasource)
		defer release()
		id := f.startSwitch(1)
		<-ordered
		p.set(func(p *actor) { p.status = api.StatusUnreg })
		if s := f.ended(id); s.State != fsm.StateDone || s.Proxies[0].How != api.ProxyStopped {
			t.Errorf("%s %s, %+v", s.State, s.Error, s.Proxies)
		}
	})
}

// While DNS gives the successors' old addresses, no heartbeat may show that yet.
func TestCleanStopAwaitsNewAddresses(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		f.proxies[1].on(api.ProxyVoteFetch, says(api.ProxyVote{HostGroup: "orders", ToIndex: 1, TargetError: "no route"}))
		f.agents[1].on(api.StateFetch, says(api.AgentState{Unreached: "no route"}))
		f.agents[0].announcesStop("0")
		f.hears(f.agents[0], false, "proxy p2 does not reach it")
		f.hears(f.agents[0], false, db1+" could not follow it")
		f.proxies[1].on(api.ProxyVoteFetch, nil)
		f.hears(f.agents[0], true, db1+" is the primary")
	})
}

// Replicas that have not found a new leader yet have not stopped.
func TestCleanStopUnderANewLeader(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := apartWorld(t)
		silence(f.agents[1])
		silence(f.agents[2])
		f.leader().keeper.Load().fleet.Presence.Reset()
		f.agents[0].announcesStop("0")
		<-time.After(20 * time.Second)
		f.beating()
		f.hears(f.agents[0], true, "outside the semi-sync set")
	})
}
