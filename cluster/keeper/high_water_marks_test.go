package keeper

import (
	"context"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// recordsReceived waits until every keeper is known to keep the record of what was received.
func (f *rig) recordsReceived() {
	f.t.Helper()
	eventually(f.t, "every keeper is known to keep the record", func() bool {
		return replicas.Storable(f.leader().keeper.Load().env, fsm.Received{Address: db1}) != nil
	})
}

// lessThanOnce is a fleet whose primary is dead, and whose replicas have less than they once
// received: a person has restarted their replication.
func lessThanOnce(t *testing.T) *rig {
	f := world(t, 1, plainDocument, steady)
	f.recordsReceived()
	for _, a := range f.agents[1:] {
		a.set(func(a *actor) { a.received = "0-1-120" })
		a.beat()
		a.set(func(a *actor) { a.received, a.applied = "0-1-99", "0-1-99" })
	}
	f.agents[0].set(func(a *actor) { a.dead = true })
	return f
}

// R27: what the leader heard counts, also when the relay log is gone.
func TestLessThanWasOnceReceived(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := lessThanOnce(t)
		s := f.ended(f.failOver(api.AnyIndex, ""))
		wantStates(t, s, undoneFrom(fsm.StateCatchingUp)...)
		if s.Code != api.MayLoseWrites || !strings.Contains(s.Error, db1+" had received up to 0-1-120, and 0-*-99 is the last that is left") || !strings.Contains(s.Error, "policy available") {
			t.Errorf("refused with %d %s", s.Code, s.Error)
		}
		if f.group().Writable != 0 || len(f.tape.of(api.PromoteDatasource)) != 0 {
			t.Error("something was promoted")
		}
		// Another leader never heard it, and finds it in the record of the group.
		f.leader().keeper.Load().replicas.BeginTerm()
		f.cooldown()
		if s := f.ended(f.failOver(api.AnyIndex, "")); s.Code != api.MayLoseWrites {
			t.Errorf("the next leader refuses with %d %s", s.Code, s.Error)
		}
		f.cooldown()
		s = f.ended(f.failOver(api.AnyIndex, api.PolicyAvailable))
		wantStates(t, s, wayDone...)
		if !strings.Contains(s.MayBeLost, "0-1-120") {
			t.Errorf("may be lost: %q", s.MayBeLost)
		}
		if g := f.state().Group("orders"); len(g.Received) != 1 || g.Received[0].Position != "0-1-99" || g.Reign == 0 {
			t.Errorf("the new reign begins with %+v", g.Received)
		}
	})
}

// R27: a heartbeat is older than what its replica has, so it alone refuses no failover.
func TestReceivedAgainSinceTheHeartbeat(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		for has, want := range map[string]api.Code{"0-1-130": 0, "0-1-110": api.MayLoseWrites} {
			f := lessThanOnce(t)
			for _, a := range f.agents[1:] {
				a.set(func(a *actor) {
					a.received, a.says = has, func(beat *api.AgentHeartbeatRequest) { beat.Received = "0-1-99" }
				})
				a.on(api.StateFetch, says(api.AgentState{Address: a.hello.Address, Received: has}))
				a.beat()
			}
			if s := f.ended(f.failOver(api.AnyIndex, "")); s.Code != want {
				t.Errorf("the replicas have %s, and the failover ends with %d %s", has, s.Code, s.Error)
			}
		}
	})
}

// R27: the agent remembers it when no leader heard it, and says when it cannot.
func TestAgentRemembersWhatWasReceived(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		says func(*api.AgentState)
		want string
	}{
		"it remembers": {func(s *api.AgentState) { s.HighWater = "0-1-120" }, "had received up to 0-1-120"},
		"it forgot":    {func(s *api.AgentState) { s.Forgot = true }, "its agent's state file is lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, autoDocument(""), steady)
				f.agents[0].set(func(a *actor) { a.dead = true })
				f.agents[2].on(api.StopReceivingDatasource, func(ctx context.Context, g given) (any, error) {
					data, err := f.agents[2].usual(ctx, g)
					state := data.(api.AgentState)
					test.says(&state)
					return state, err
				})
				s := f.ended(f.failOver(1, ""))
				wantStates(t, s, undoneFrom(fsm.StateCatchingUp)...)
				if s.Code != api.MayLoseWrites || !strings.Contains(s.Error, test.want) {
					t.Errorf("refused with %d %s", s.Code, s.Error)
				}
				f.cooldown()
				s = f.ended(f.failOver(2, api.PolicyAvailable)) // it can be the primary all the same
				wantStates(t, s, wayDone...)
				if !strings.Contains(s.MayBeLost, test.want) {
					t.Errorf("may be lost: %q", s.MayBeLost)
				}
			})
		})
	}
}

// R27: an applier that is at work is waited for, and says how far it is.
func TestFailoverWaitsForAnApplier(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), steady)
		f.agents[0].set(func(a *actor) { a.dead = true })
		at := make(chan struct{})
		f.agents[1].on(api.DrainDatasource, func(ctx context.Context, g given) (any, error) {
			select {
			case <-at:
				return f.agents[1].usual(ctx, g)
			default:
				return nil, api.Errorf(api.StillApplying, "up to 0-1-50 of 0-1-99 so far")
			}
		})
		id := f.failOver(1, "")
		eventually(t, "it says how far it is", func() bool {
			var s api.Switch
			f.must(api.SwitchShow, api.SwitchRef{ID: id}, &s)
			return strings.Contains(s.Progress, "up to 0-1-50")
		})
		close(at)
		wantStates(t, f.ended(id), wayDone...)
	})
}

// R27: an old primary that comes back with everything is better than a replica that still applies.
func TestFailoverEndsWhenThePrimaryReturns(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), steady)
		f.agents[0].set(func(a *actor) { a.dead = true })
		f.agents[1].on(api.DrainDatasource, refuses(api.StillApplying, "up to 0-1-50 of 0-1-99 so far"))
		id := f.failOver(1, "")
		eventually(t, "it drains", func() bool { return len(f.tape.of(api.DrainDatasource)) > 1 })
		f.agents[0].set(func(a *actor) {
			a.dead, a.says = false, func(b *api.AgentHeartbeatRequest) { b.Position, b.Source = "0-1-99", "" }
		})
		f.agents[0].beat()
		s := f.ended(id)
		wantStates(t, s, undoneFrom(fsm.StateCatchingUp)...)
		if s.Code != api.PrimaryAlive {
			t.Errorf("it ended with %d %s", s.Code, s.Error)
		}
	})
}

// R27: a living primary that deleted its own history starts a new reign.
func TestDeletedHistoryCountsNoMore(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		for _, logged := range []string{"0-1-200", "0-1-3"} {
			f.agents[0].set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) { b.Position, b.Applied, b.UptimeS = logged, "", 3600 }
			})
			f.agents[0].beat()
		}
		eventually(t, "a reign begins", func() bool {
			f.agents[0].beat()
			g := f.state().Group("orders")
			return g.Reign != 0 && len(g.Received) == 1 && g.Received[0].Position == "0-1-3"
		})
	})
}

// R27: a replica that leaves the record leaves there what it had: the next leader does not hear it.
func TestLeavingReplicaLeavesItsMark(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.recordsReceived()
		f.agents[2].set(func(a *actor) { a.received = "0-1-120" })
		f.agents[2].beat()
		f.agents[2].set(func(a *actor) { a.unfit = "it is errant" })
		eventually(t, "it has left", func() bool { f.agents[2].beat(); return f.state().Group("orders").Replica(db2) == "" })
		f.agents[0].set(func(a *actor) { a.dead = true })
		f.leader().keeper.Load().replicas.BeginTerm()
		if s := f.ended(f.failOver(1, "")); s.Code != api.MayLoseWrites || !strings.Contains(s.Error, db2+" had received up to 0-1-120") {
			t.Errorf("it ended with %d %s", s.Code, s.Error)
		}
	})
}

// R27: who drops a replica gives up what it alone had.
func TestDroppedReplicaTakesItsMark(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.agents[2].set(func(a *actor) { a.received = "0-1-120" })
		f.agents[2].beat()
		f.agents[2].stop()
		f.agents[2].disconnected()
		f.agents[0].set(func(a *actor) { a.dead = true })
		f.leader().keeper.Load().fleet.Presence.Reset() // long ago
		var answer api.ReplicaDropAnswer
		f.must(api.ReplicaDrop, api.ReplicaDropRequest{HostGroup: "orders", Address: db2, Reason: "burnt"}, &answer)
		if !strings.Contains(answer.GivenUp, db2+" had received up to 0-1-120") {
			t.Errorf("given up: %q", answer.GivenUp)
		}
		wantStates(t, f.ended(f.failOver(1, "")), wayDone...)
	})
}

// R27: a position that the leader cannot read refuses a lossless failover, wherever it comes from and though it is not repeated.
func TestUnreadablePositionIsNotSkipped(t *testing.T) {
	t.Parallel()
	const foreign = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"
	once := func(says func(*api.AgentHeartbeatRequest)) func(*actor) {
		return func(replica *actor) {
			replica.set(func(a *actor) { a.says = says })
			replica.beat()
			replica.set(func(a *actor) { a.says = nil })
			replica.beat()
		}
	}
	for name, spoil := range map[string]func(replica *actor){
		"a high-water mark":   once(func(b *api.AgentHeartbeatRequest) { b.HighWater = foreign }),
		"a received position": once(func(b *api.AgentHeartbeatRequest) { b.Received = "0-1" }),
		"an errant server's binary log": func(replica *actor) {
			replica.on(api.StopReceivingDatasource, func(context.Context, given) (any, error) {
				return api.AgentState{Outside: true, ServerID: "3", Binlog: &api.Binlog{GTIDBinlogState: "0-1-120,nonsense"}}, nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				spoil(f.agents[2])
				f.agents[0].set(func(a *actor) { a.dead = true })
				if s := f.ended(f.failOver(1, "")); s.Code != api.MayLoseWrites || !strings.Contains(s.Error, "is not a GTID position") {
					t.Errorf("it ended in %s with %d %s", s.State, s.Code, s.Error)
				}
				f.cooldown()
				if s := f.ended(f.failOver(1, api.PolicyAvailable)); s.State != fsm.StateDone || !strings.Contains(s.MayBeLost, db2) {
					t.Errorf("under policy available it ended in %s, and may be lost: %q", s.State, s.MayBeLost)
				}
			})
		})
	}
}
