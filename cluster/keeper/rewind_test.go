package keeper

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// rewindable is a world whose agents restore, clone and back up at once. An order in stalled is taken, and leads to nothing.
type rewindable struct {
	*rig
	stalled sync.Map
	absent  *actor // sends no heartbeats
}

func (w *rewindable) stalls(order string) bool {
	on, _ := w.stalled.Load(order)
	return on == true
}

// Other keys of stalled. An address there keeps the keepers from ordering that server's rebuild.
const (
	opening   = "opening"    // the primary ignores its lease
	hearing   = "hearing"    // no agent stores the history
	backingUp = "backing up" // no agent offers backups
)

var rewindRequest = api.RewindStartRequest{HostGroup: "orders", Target: api.RewindTarget{BeforeGTID: "0-1-51"}, KeyRef: "${file:/run/key}"}

func newRewindable(t *testing.T) *rewindable { return newTunedRewindable(t, plainDocument, tuning{}) }

func newTunedRewindable(t *testing.T, content string, tune tuning) *rewindable {
	w := &rewindable{rig: world(t, 1, content, tune)}
	w.settled()
	for _, a := range w.agents {
		w.script(a)
	}
	w.beatAll()
	return w
}

func (w *rewindable) script(a *actor) {
	var reports []api.TaskReport // under a.mu
	reporting := func(order string, r api.TaskReport) {
		a.on(order, func(_ context.Context, g given) (any, error) {
			r := r
			r.ID = bodyOf[api.RewindOrder](w.t, g).ID
			if !w.stalls(order) {
				a.set(func(*actor) {
					reports = append(slices.DeleteFunc(slices.Clone(reports), func(o api.TaskReport) bool { return o.ID == r.ID }), r)
				})
			}
			return nil, nil
		})
	}
	reporting(api.RewindRestore, api.TaskReport{Kind: api.TaskRewind, State: api.TaskRunning, Phase: api.RewindRestored, Position: "0-1-50"})
	reporting(api.SiteStageCopy, api.TaskReport{Kind: api.TaskRewind, State: api.TaskRunning, Phase: api.RewindRestored, Position: "0-1-50"})
	reporting(api.RewindArchive, api.TaskReport{Kind: api.TaskRewind, State: api.TaskRunning, Phase: api.RewindArchived})
	reporting(api.RewindSwap, api.TaskReport{Kind: api.TaskRewind, State: api.TaskRunning, Phase: api.RewindSwapped, Location: "/old"})
	reporting(api.RewindCommit, api.TaskReport{Kind: api.TaskRewind, State: api.TaskDone})
	reporting(api.RewindCancel, api.TaskReport{Kind: api.TaskRewind, State: api.TaskCancelled})
	reporting(api.CloneDatasource, api.TaskReport{Kind: api.TaskClone, State: api.TaskDone})
	reporting(api.BackupDatasource, api.TaskReport{Kind: api.TaskBackup, State: api.TaskDone})
	a.on(api.RewindInspect, says(api.RewindPreview{Backup: "b", Position: "0-1-50"}))
	a.set(func(a *actor) {
		a.listen = a.id + ":7302"
		a.says = func(b *api.AgentHeartbeatRequest) {
			b.KnowsRewind, b.KnowsApart = !a.tooOld, true
			b.Tasks = api.AgentTasks{CanClone: true, CanDonate: true, CanBackup: !w.stalls(backingUp), CanRewind: true, Reports: reports}
			for _, g := range a.told.Grants {
				b.Stamp, b.HostGroup = g.Stamp, g.HostGroup
				if g.Open && g.Primary.Address == b.Address && g.Stamp.Step >= api.StepRollingBack {
					a.readOnly = a.readOnly && w.stalls(opening)
				}
				if !w.stalls(hearing) {
					b.History = g.History
				}
				// The swap counts too, because the keepers can order a rebuild before this agent has heard of the history.
				// While the commit is stalled they order none, and db1 is the replica that lets the rewind pass its commit point.
				swapped := len(w.tape.of(api.RewindSwap)) > 0 && (b.Address != db1 || !w.stalls(api.RewindCommit))
				if w.stalls(b.Address) && (g.History != nil || swapped) {
					b.Tasks.CanClone = false
				}
				cloned := slices.ContainsFunc(reports, func(r api.TaskReport) bool { return r.Kind == api.TaskClone })
				a.source = g.Primary.Address
				if g.Apart == api.ApartAbandoned && !cloned {
					b.HighWater, b.Committed, b.Reign = "0-1-500", g.Committed, g.Reign // the old history went further
				}
			}
		}
	})
}

func (w *rewindable) beatAll() {
	for _, a := range slices.Concat(w.agents, w.proxies) {
		if a != w.absent {
			_, _ = a.tryBeat() // a leader may be changing
		}
	}
}

func (w *rewindable) record() *fsm.HostGroup { return w.state().Group("orders") }

func (w *rewindable) until(what string, cond func(g *fsm.HostGroup) bool) {
	w.t.Helper()
	eventually(w.t, what, func() bool { w.beatAll(); return cond(w.record()) })
}

func (w *rewindable) reaches(state string) {
	w.t.Helper()
	w.until("the rewind is "+state, func(g *fsm.HostGroup) bool { return g.Rewind.State == state })
}

func (w *rewindable) changeLeader() {
	w.members[0].stop()
	w.members[0].replaceKeeper()
	w.leader()
	for _, a := range slices.Concat(w.agents, w.proxies) {
		a.connected()
	}
}

func (w *rewindable) wantFinding(kind, text string) {
	w.t.Helper()
	w.until("the finding "+kind+" says "+text, func(*fsm.HostGroup) bool {
		return slices.ContainsFunc(w.leader().keeper.Load().health.Findings(), func(f api.Finding) bool { return f.Kind == kind && strings.Contains(f.Text, text) })
	})
}

func TestRewindResumesInEachState(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		before := w.record()
		var plan api.RewindPlanAnswer
		w.agents[0].on(api.BinlogFetch, says(api.Binlog{GTIDBinlogPos: "0-1-120"})) // further than its last heartbeat
		w.must(api.RewindPlan, rewindRequest, &plan)
		if plan.Now != "0-1-120" || !plan.Waits || len(plan.Replicas) != 2 || w.record().Rewind.ID != "" {
			t.Fatalf("the plan is %+v", plan)
		}
		w.agents[0].on(api.BinlogFetch, nil)
		stall := func(keys ...string) func() {
			store := func(on bool) {
				for _, key := range keys {
					w.stalled.Store(key, on)
				}
			}
			store(true)
			return func() { store(false) }
		}
		delay := func(a *actor, order string) func() {
			a.on(order, refuses(api.Busy, "not yet"))
			return func() { a.on(order, nil) }
		}
		gates := []struct {
			state   string
			release func()
		}{
			{fsm.RewindRestoring, stall(api.RewindRestore)},
			{fsm.RewindStopping, delay(w.proxies[0], api.StopWritingProxyDatasource)},
			{fsm.RewindFencing, delay(w.agents[0], api.FenceDatasource)},
			{fsm.RewindArchiving, stall(api.RewindArchive)},
			{fsm.RewindSwapping, stall(api.RewindSwap)},
			{fsm.RewindCommitting, stall(api.RewindCommit)},
			{fsm.RewindRebuilding, stall(db1)},
			{fsm.RewindReopening, stall(opening)},
			{fsm.RewindFinishing, stall(db2, backingUp)},
		}
		w.must(api.RewindStart, rewindRequest, nil)
		for _, gate := range gates {
			w.reaches(gate.state)
			w.changeLeader()
			serves, committed := gate.state == fsm.RewindRestoring || gate.state == fsm.RewindFinishing, w.record().Rewind.Committed()
			if grant := w.proxies[1].beat().Grants[0]; grant.Open != serves || (grant.History != nil) != committed || grant.HoldReads != (!serves && !committed) {
				t.Errorf("%s: a proxy gets %+v", gate.state, grant)
			}
			gate.release()
		}
		w.until("all is done", func(g *fsm.HostGroup) bool { return g.Rewind.State == fsm.RewindDone && len(g.History.Abandoned) == 0 })
		g := w.record()
		if g.Generation != before.Generation+1 || g.Committed != g.Generation || g.Rewind.Past != "0-1-99" {
			t.Errorf("the group is %+v", g)
		}
		if clones, backups := w.tape.of(api.CloneDatasource), w.tape.of(api.BackupDatasource); len(clones) != 2 || len(backups) != 1 ||
			bodyOf[api.CloneDatasourceRequest](t, clones[0]).Donor.Address != db0 || len(w.tape.of(api.RewindCancel)) != 0 {
			t.Errorf("the clones are %v, the backups %v", clones, backups)
		}
		for _, order := range w.tape.of(api.RewindRestore) {
			if got := bodyOf[api.RewindRestoreRequest](t, order); got.KeyRef != rewindRequest.KeyRef || got.Target != rewindRequest.Target {
				t.Errorf("a restore is ordered with %+v", got)
			}
		}
	})
}

func TestRewindIsUndone(t *testing.T) {
	for name, test := range map[string]struct {
		stall, state, reason string
		spoil                func(w *rewindable)
	}{
		"an abort of the restore": {api.RewindRestore, fsm.RewindRestoring, "aborted: no", abortRewind},
		"an abort of the swap":    {api.RewindSwap, fsm.RewindSwapping, "aborted: no", abortRewind},
		"a refused archive": {api.RewindArchive, fsm.RewindArchiving, "no storage", func(w *rewindable) {
			w.agents[0].on(api.RewindArchive, refuses(api.TaskRefused, "no storage"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				w := newRewindable(t)
				w.stalled.Store(test.stall, true)
				w.stalled.Store(api.RewindCancel, true)
				w.must(api.RewindStart, rewindRequest, nil)
				w.reaches(test.state)
				test.spoil(w)
				if test.state != fsm.RewindRestoring {
					w.reaches(fsm.RewindUndoing)
					w.wantFinding("rewind-holds-writes", "brings the old data back")
					w.changeLeader()
				}
				w.stalled.Store(api.RewindCancel, false)
				w.reaches(fsm.RewindUndone)
				g := w.record()
				if !g.Open() || w.agents[0].isReadOnly() || g.Committed != 0 || len(g.Recorded) != 2 || !strings.Contains(g.Rewind.Error, test.reason) {
					t.Errorf("the group is %+v", g)
				}
				if len(w.tape.of(api.RewindCommit)) != 0 {
					t.Error("an undone rewind was committed")
				}
			})
		})
	}
}

func abortRewind(w *rewindable) {
	w.must(api.RewindAbort, api.RewindRef{HostGroup: "orders", Reason: "no"}, nil)
}

// A lost agent must not keep writes closed, and a failover out.
func TestSilentAgentUndoesARewind(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newTunedRewindable(t, plainDocument, tuning{config: func(c *Config) { c.Lease = 2 * time.Second }})
		w.stalled.Store(api.RewindSwap, true)
		w.until("the rewind starts", func(*fsm.HostGroup) bool { return w.ask(api.RewindStart, rewindRequest, nil) == nil })
		w.until("writes are closed", func(g *fsm.HostGroup) bool { return g.Rewind.State == fsm.RewindSwapping || !g.Rewind.IsOpen() })
		w.absent = w.agents[0]
		w.reaches(fsm.RewindUndone)
		if g := w.record(); !g.Open() || !strings.Contains(g.Rewind.Error, "silent") {
			t.Errorf("the group is %+v", g)
		}
		for range 2 {
			if !only(t, w.proxies[0].beat()).HoldReads {
				t.Error("clients may read the restored data")
			}
			w.changeLeader()
		}
		w.absent = nil
		w.until("the old data is read again", func(*fsm.HostGroup) bool { return !only(t, w.proxies[0].beat()).HoldReads })
	})
}

func TestRewindReplacesALostPrimary(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		w.stalled.Store(hearing, true)
		w.agents[0].on(api.RewindCommit, refuses(api.Busy, "the server is gone"))
		w.must(api.RewindStart, rewindRequest, nil)
		w.reaches(fsm.RewindCommitting)
		w.agents[0].set(func(a *actor) {
			says := a.says
			a.dead, a.says = true, func(b *api.AgentHeartbeatRequest) { says(b); b.Position = "0-77-5000" } // no archive has this
		})
		w.wantFinding("rewind-holds-writes", "--on "+db1)
		again := rewindRequest
		again.Address = db1
		w.must(api.RewindStart, again, nil)
		w.wantFinding("rewind-holds-writes", "has not heard")
		w.stalled.Store(hearing, false)
		w.reaches(fsm.RewindDone)
		var done api.Rewind
		w.must(api.RewindShow, api.RewindRef{HostGroup: "orders"}, &done)
		if done.Abandoned != "0-1-99" {
			t.Errorf("the way back is %q", done.Abandoned)
		}
		if g := w.record(); g.Writable != 1 || !slices.Equal(g.History.Abandoned, []string{db0}) || g.Replica(db2) != fsm.ReplicaMember {
			t.Errorf("the group is %+v", g)
		}
	})
}

// The rebuilt replica is no member yet, and has all of the new history.
func TestRewindLetsAFailoverIn(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		w.stalled.Store(db2, true)
		w.stalled.Store(api.RewindCommit, true)
		w.must(api.RewindStart, rewindRequest, nil)
		w.reaches(fsm.RewindCommitting)
		w.agents[0].set(func(a *actor) {
			says := a.says
			a.says = func(b *api.AgentHeartbeatRequest) { says(b); b.ReplicaSet = nil }
		})
		w.stalled.Store(api.RewindCommit, false)
		w.reaches(fsm.RewindReopening)
		w.agents[0].set(func(a *actor) { a.dead = true })
		w.beatAll()
		again := rewindRequest
		again.Address = db1
		wantCode(t, "a rewind on the rebuilt server", w.ask(api.RewindPlan, again, nil), api.TaskRefused)
		w.until("the rewind holds nothing", func(g *fsm.HostGroup) bool { return !g.Rewind.Holds() })
		w.must(api.SwitchStart, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Kind: api.KindFailover, Policy: api.PolicyAvailable, Reason: "r"}, nil)
		w.until("the rebuilt server is the primary", func(g *fsm.HostGroup) bool { return g.Writable == 1 })
	})
}

// A rewind of another server would not archive the primary's last writes.
func TestRewindKeepsAServingPrimary(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newTunedRewindable(t, document(db0+", "+db1+", "+db2, "", "  policy: available\n"), tuning{})
		w.stalled.Store(db1, true)
		w.stalled.Store(db2, true)
		w.must(api.RewindStart, rewindRequest, nil)
		w.reaches(fsm.RewindDone)
		again := rewindRequest
		again.Address = db1
		if err := w.ask(api.RewindPlan, again, nil); err == nil || !strings.Contains(err.Error(), "serves") {
			t.Errorf("a rewind on an abandoned server: %v", err)
		}
		w.agents[0].set(func(a *actor) { a.dead = true })
		w.beatAll()
		w.stalled.Store(db1, false)
		w.wantFinding("history-abandoned", "--on "+db1)
	})
}

// The group stays protected during the restore.
func TestFailoverEndsARewind(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		w.agents[0].on(api.RewindRestore, func(_ context.Context, g given) (any, error) {
			report := api.TaskReport{ID: bodyOf[api.RewindOrder](t, g).ID, Kind: api.TaskRewind, State: api.TaskRunning, Phase: "fetching"}
			w.agents[0].set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) { b.Tasks.Reports = []api.TaskReport{report} }
			})
			return nil, nil
		})
		w.must(api.RewindStart, rewindRequest, nil)
		w.until("the restore is ordered", func(*fsm.HostGroup) bool { return len(w.tape.of(api.RewindRestore)) > 0 })
		w.wantFinding("rewind-open", "restoring")
		wantCode(t, "a planned switch", w.ask(api.SwitchStart, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Reason: "r"}, nil), api.TaskInProgress)
		wantCode(t, "a clone", w.ask(api.CloneStart, api.CloneStartRequest{Address: db1, Force: true}, nil), api.TaskRefused)
		w.must(api.SwitchStart, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Kind: api.KindFailover, Reason: "r"}, nil)
		w.reaches(fsm.RewindUndone)
		w.until("the old primary's agent drops its restore", func(*fsm.HostGroup) bool { return len(w.tape.of(api.RewindCancel)) > 0 })
	})
}

// R31: a server that was away returns with a position like the primary's.
func TestAbandonedServerStaysOut(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		away := w.agents[2]
		away.set(func(a *actor) { a.dead = true })
		away.beat()
		w.absent = away
		w.must(api.RewindStart, rewindRequest, nil)
		w.reaches(fsm.RewindDone)
		w.must(api.GroupMaintenance, api.GroupMaintenanceRequest{HostGroup: "orders", On: true, Reason: "r"}, nil)
		away.set(func(a *actor) { a.dead = false })
		w.absent = nil
		w.wantFinding("history-abandoned", "automatic failover of host group orders is paused")
		if grant := away.beat().Grants[0]; grant.Acknowledge || grant.Apart != api.ApartAbandoned || w.record().Replica(db2) != "" {
			t.Errorf("its grant is %+v", grant)
		}
		wantCode(t, "as a donor", w.ask(api.CloneStart, api.CloneStartRequest{Address: db1, Donor: db2, Force: true}, nil), api.TaskRefused)
		wantCode(t, "as a backup", w.ask(api.BackupCreate, api.BackupCreateRequest{HostGroup: "orders", Address: db2}, nil), api.TaskRefused)
		var dry api.SwitchDryRunAnswer
		failover := api.SwitchStartRequest{HostGroup: "orders", ToIndex: 2, Kind: api.KindFailover, Policy: api.PolicyAvailable, Reason: "r"}
		w.must(api.SwitchDryRun, failover, &dry)
		if dry.Would {
			t.Errorf("it would become the primary: %+v", dry)
		}
		away.set(func(a *actor) { a.tooOld = true })
		if grant := away.beat().Grants[0]; grant.Apart != api.ApartHandsOff {
			t.Errorf("an older agent would follow: %+v", grant)
		}
		w.must(api.GroupMaintenance, api.GroupMaintenanceRequest{HostGroup: "orders"}, nil)
		w.until("it is rebuilt and recorded", func(g *fsm.HostGroup) bool { return g.Replica(db2) == fsm.ReplicaMember })
	})
}

func TestForgottenRewindIsAFinding(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		w.agents[2].set(func(a *actor) {
			says := a.says
			a.says = func(b *api.AgentHeartbeatRequest) {
				says(b)
				b.History = &api.History{Rewound: 7, Abandoned: []string{db2}}
			}
		})
		w.wantFinding("history-abandoned", "restored from before")
	})
}

func TestRewindIsRefused(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newRewindable(t)
		refuse := func(what string, code api.Code, change func(*api.RewindStartRequest)) {
			t.Helper()
			request := rewindRequest
			change(&request)
			w.beatAll()
			wantCode(t, what, w.ask(api.RewindPlan, request, nil), code)
			wantCode(t, what, w.ask(api.RewindStart, request, nil), code)
		}
		asIs := func(*api.RewindStartRequest) {}
		refuse("two targets", api.BadRequest, func(r *api.RewindStartRequest) { r.Target.ToGTID = "0-1-5" })
		refuse("a key for a reference", api.BadRequest, func(r *api.RewindStartRequest) { r.KeyRef = "AGE-SECRET-KEY-1X" })
		refuse("a replica", api.TaskRefused, func(r *api.RewindStartRequest) { r.Address = db1 })
		for _, a := range []*actor{w.agents[2], w.proxies[0]} {
			a.set(func(a *actor) { a.tooOld = true })
			refuse("an old "+a.hello.Role, api.UpgradeFirst, asIs)
			a.set(func(a *actor) { a.tooOld = false })
		}
		for _, a := range w.agents[1:] {
			a.set(func(a *actor) { a.dead = true })
		}
		refuse("no replica to rebuild", api.TaskRefused, asIs)
		if w.record().Rewind.ID != "" || strings.Contains(w.logs.String(), "AGE-SECRET") {
			t.Errorf("a refused request has left a trace: %+v", w.record().Rewind)
		}
	})
}
