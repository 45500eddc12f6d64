package keeper

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// killPresentPrimary is kill for any server that has the role. It returns that server's agent.
func (f *rig) killPresentPrimary() *actor {
	from := f.state().Group("orders").Writable
	for _, p := range f.proxies {
		p.on(api.ProxyVoteFetch, func(_ context.Context, g given) (any, error) {
			to := bodyOf[api.ProxyVoteFetchRequest](f.t, g).ToIndex
			return api.ProxyVote{Vote: true, HostGroup: "orders", FromIndex: from, ToIndex: to, Failures: 4, TargetReachable: true}, nil
		})
	}
	f.probesFail()
	f.agents[from].set(func(a *actor) { a.dead = true })
	return f.agents[from]
}

// crashesOnce kills the primary, and waits for its failover. back starts the server again as a replica.
func (f *rig) crashesOnce(id string) (back func()) {
	f.t.Helper()
	f.killPresentPrimary()
	if s := f.ended(id); s.State != fsm.StateDone {
		f.t.Fatalf("%s is %s: %s", id, s.State, s.Error)
	}
	return func() {
		primary := f.group().Primary
		for _, a := range f.agents {
			a.set(func(a *actor) { a.dead, a.receiving, a.source = false, true, primary })
		}
		eventually(f.t, "the group is whole", func() bool { return f.state().Group("orders").Rearm.Whole })
	}
}

func TestFailoverArmsItself(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument("  failovers_per_hour: 2\n  verify_every: 7d\n"), steady)
		f.beating()
		wantOnly := func(kind, says string) {
			t.Helper()
			for _, k := range []string{"failover-unreviewed", "failover-rearming", "failover-limited"} {
				if text := f.findingText(k); (text != "") != (k == kind) || k == kind && !strings.Contains(text, says) {
					t.Fatalf("%s says %q; want only %q, with %q", k, text, kind, says)
				}
			}
		}
		back := f.crashesOnce("orders-1")
		wantOnly("failover-rearming", "it waits for "+db0)
		back()
		wantOnly("", "")
		if g := f.group(); g.CooldownLeftMS != 0 || !fsm.Uncompared(f.state(), db0) {
			t.Fatalf("want no cooldown while the old primary awaits its comparison: %+v", g)
		}

		f.crashesOnce("orders-2")()
		g := f.state().Group("orders")
		wantOnly("failover-limited", "until "+time.Unix(0, g.Rearm.Ends[0]).Add(time.Hour).UTC().Format(time.RFC3339))
		if testing.Short() {
			return // the rest takes a minute under the race detector
		}
		third := f.killPresentPrimary()
		eventually(t, "the third is refused", func() bool { return strings.Contains(f.findingText("failover-refused"), "failovers_per_hour") })
		if !third.beat().NoFailover {
			t.Error("the server's start waits for a failover that cannot come")
		}
		f.clock.advance(time.Hour)
		if third.beat().NoFailover {
			t.Error("the server may start although a failover is due")
		}
		f.ended("orders-3")
	})
}

// A reboot ends the agent and the leading keeper after a hand-over that did not succeed.
func TestAnnouncedStopOutlivesTheLeader(t *testing.T) {
	t.Parallel()
	for _, withdrawn := range []bool{false, true} {
		simnet.Bubble(t, func(t *testing.T) {
			f := world(t, 3, autoDocument("  failovers_per_hour: 2\n"), short)
			silence := f.beating()
			f.agents[0].on(api.PreflightDatasource, finding("long transactions"))
			f.agents[0].announcesStop("0")
			eventually(t, "the stop is recorded", func() bool { return f.state().Group("orders").Stopping == db0 })
			if withdrawn {
				f.agents[0].announcesStop("")
				eventually(t, "the stop is forgotten", func() bool { return f.state().Group("orders").Stopping == "" })
			}
			silence(f.agents[0])
			f.agents[0].stop()
			f.agents[0].disconnected()
			old := f.leader()
			f.must(api.LeaderTransfer, api.LeaderTransferRequest{}, nil)
			eventually(t, "another keeper leads", func() bool { return f.leader() != old })
			f.kill()
			s := f.opened()
			if blocks := s.AckPending != nil; s.State != fsm.StateDone || blocks != withdrawn {
				t.Errorf("withdrawn %v: %s, blocks %v: %s", withdrawn, s.State, blocks, s.Error)
			}
		})
	}
}
