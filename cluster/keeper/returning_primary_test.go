package keeper

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// failoverDuringLag kills the primary, and returns the automatic failover once it waits for the candidate's applier.
func (f *rig) failoverDuringLag() (id string, applied func()) {
	f.beating()
	draining, applied := f.agents[1].block(api.DrainDatasource)
	f.agents[0].set(func(a *actor) { a.dead = true })
	<-draining
	return f.state().Group("orders").OpenSwitch, applied
}

// returnsAt lets the old primary answer again. It has restarted, unless change says otherwise.
func (f *rig) returnsAt(position string, change func(*api.AgentHeartbeatRequest)) {
	f.agents[0].set(func(a *actor) {
		a.dead, a.says = false, func(b *api.AgentHeartbeatRequest) {
			b.Position, b.Applied, b.Source, b.Primary = position, position, "", b.Address
			b.Started, b.UptimeS, b.Restart = 7, 1, &api.Restart{AtStart: position, SyncBinlog: true}
			change(b)
		}
	})
	f.agents[0].beat()
}

const noVote = "  need_vote: false\n"

// R52: the old primary ends a failover at once if it is sound and has every write. Otherwise the replica takes over.
func TestFirstReadyServerWins(t *testing.T) {
	t.Parallel()
	restarted := func(*api.AgentHeartbeatRequest) {}
	for name, test := range map[string]struct {
		position string
		change   func(*api.AgentHeartbeatRequest)
		wins     bool
	}{
		"paused":                        {"0-1-99", func(b *api.AgentHeartbeatRequest) { b.Restart = nil }, true},
		"restarted":                     {"0-1-99", restarted, true},
		"with an unacknowledged commit": {"0-1-100", restarted, true},
		"from an older image":           {"0-1-90", restarted, false},
		"with older data files":         {"0-1-99", func(b *api.AgentHeartbeatRequest) { b.Restart.Rewound = true }, false},
		"never compared":                {"0-1-99", func(b *api.AgentHeartbeatRequest) { b.Restart.Unread = true }, false},
		"its commits stall":             {"0-1-99", func(b *api.AgentHeartbeatRequest) { b.StalledMS = 9000 }, false},
		"its agent's disk hangs":        {"0-1-99", func(b *api.AgentHeartbeatRequest) { b.DiskHungMS = 9000 }, false},
	} {
		for _, flavor := range []string{"", " OnSets"} {
			simnet.Run(t, name+flavor, func(t *testing.T) {
				f := world(t, 1, autoDocument(noVote), steady)
				id, applied := f.failoverDuringLag()
				f.returnsAt(test.position, test.change)
				wait.Sleep(t.Context(), 300*time.Millisecond)
				if over := !f.state().Switch(id).IsOpen(); over != test.wins {
					t.Errorf("the failover is %s", f.state().Switch(id).State)
				}
				applied()
				s := f.ended(id)
				if test.wins && (s.Code != api.PrimaryAlive || len(f.tape.of(api.ResumeDatasource)) != 2) || !test.wins && s.State != fsm.StateDone {
					t.Errorf("it ended as %s: %s", s.State, s.Error)
				}
			})
		}
	}
}

// A replica that becomes ready while the recovered primary is being compared does not replace it.
func TestRecoveredPrimaryIsPreferred(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(noVote), steady)
		id, applied := f.failoverDuringLag()
		f.returnsAt("0-1-100", func(b *api.AgentHeartbeatRequest) { b.Restart.Unread = true })
		applied()
		wait.Sleep(t.Context(), 300*time.Millisecond)
		f.returnsAt("0-1-100", func(*api.AgentHeartbeatRequest) {})
		wantStates(t, f.ended(id), undoneFrom(fsm.StateCatchingUp)...)

		f.agents[0].set(func(a *actor) { a.dead, a.says = true, nil })
		wait.Sleep(t.Context(), 2*time.Second)
		if f.state().Group("orders").Generation != 2 {
			t.Error("the cooldown delays the failover of a primary that is lost after its return")
		}
	})
}

// R52: a dead primary starts at once if every replica lags, and otherwise when the failover has waited for some seconds.
func TestDeadPrimaryStartsDuringLag(t *testing.T) {
	t.Parallel()
	for lags, want := range map[[2]int64]time.Duration{{60_000, 90_000}: 0, {3000, 90_000}: 2 * time.Second, {0, 0}: 5 * time.Second} {
		simnet.Bubble(t, func(t *testing.T) {
			f := world(t, 1, autoDocument(noVote), steady)
			for i, lag := range lags {
				f.agents[i+1].set(func(a *actor) { a.lag = lag })
				f.agents[i+1].on(api.DrainDatasource, refuses(api.StillApplying, "slow"))
			}
			f.beating()
			f.agents[0].set(func(a *actor) { a.dead = true })
			eventually(t, "it drains", func() bool { return len(f.tape.of(api.DrainDatasource)) > 0 })
			began := time.Now()
			eventually(t, "it may start", func() bool { return f.agents[0].beat().NoFailover })
			if took := time.Since(began); (took - want).Abs() > time.Second/2 {
				t.Errorf("with lags of %v ms it may start after %v, want %v", lags, took, want)
			}
			if only(t, f.agents[0].beat()).Open {
				t.Error("it may open before the rollback")
			}
		})
	}
}

// A replica that has just begun a long statement shows no lag yet, and a switchover to it would hold writes in vain.
func TestCleanStopAwaitsABusyApplier(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), short)
		applied := time.Now().Add(2 * time.Second)
		for _, a := range f.agents[1:] {
			a.set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) {
					if time.Now().After(applied) {
						b.Applied = b.Received
					}
				}
			})
		}
		beatOnce(f.agents)
		beatOnce(f.agents)
		f.beating()
		f.agents[0].announcesStop("0")
		f.hears(f.agents[0], true, " is the primary")
		if early := time.Until(applied); early > 0 {
			t.Errorf("the switchover came %v before a replica had applied its statement", early)
		}
	})
}

// A stop waits for a lag only if that will end in time.
func TestCleanStopDuringLag(t *testing.T) {
	t.Parallel()
	for gain, want := range map[int64]string{-1: "lags by", 0: "lags by", 1: "lags by", 20: db1 + " is the primary"} { // seconds of lag in each second
		simnet.Bubble(t, func(t *testing.T) {
			f := world(t, 1, autoDocument(""), short)
			began := time.Now()
			for i, a := range f.agents[1:] {
				a.set(func(a *actor) {
					a.says = func(b *api.AgentHeartbeatRequest) {
						b.LagMS = max(0, 60_000*int64(i+1)-gain*time.Since(began).Milliseconds())
					}
				})
			}
			beatOnce(f.agents)
			f.beating()
			f.agents[0].announcesStop("0")
			f.hears(f.agents[0], true, want)
			if took := time.Since(began); gain < 20 && (took > 2*time.Second || f.state().Group("orders").Generation != 0) {
				t.Errorf("a hand-over that cannot succeed took %v, or held writes", took)
			}
		})
	}
}
