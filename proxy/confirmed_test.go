package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// R39: the commits of a new primary count before its first grant, and reach the keepers in three ways.
func TestConfirmedIsReported(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		ok(t, r.stopWriting(2, 0, addrA))
		ok(t, r.switchTo(2, 1, addrB))
		ok(t, r.give(stamp(2, api.StepIdle), api.RecoverWritingProxyDatasource, api.RecoverWritingProxyDatasourceRequest{HostGroup: "orders", Index: 1, Era: "e"}))
		g, _ := r.LookupGroup("orders")
		primary, _, _ := g.Gate.Current()
		g.Confirmed.Begin(primary).Logged("0-2-7")
		first := grant(stamp(2, api.StepIdle), 2, 1, addrB, true)
		first.Confirmed = api.Confirmed{Era: "e", Position: "0-2-6,5-2-1"}
		ok(t, r.hear(first))

		want := api.Confirmed{Era: "e", Position: "0-2-7,5-2-1"}
		if got := r.heartbeat(1, api.StatusUp).Confirmed["orders"]; got != want {
			t.Errorf("the heartbeat has %+v", got)
		}
		order := &wire.Request{Meta: wire.Meta{{Key: api.MetaStamp, Value: stamp(3, api.StepStopping).String()}}}
		if got, err := r.StopWritingProxyDatasourceProcessor(t.Context(), order, api.StopWritingProxyDatasourceRequest{HostGroup: "orders", Index: 1}); got != want {
			t.Errorf("the stop order is answered with %+v, %v", got, err)
		}
		var last string
		ok(t, r.Leave(t.Context(), script(func(_ string, body []byte) (*wire.Response, error) {
			last = string(body)
			return &wire.Response{}, nil
		}), "reloaded"))
		if !strings.Contains(last, want.Position) {
			t.Errorf("the proxy leaves with %s", last)
		}
	})
}

func TestHistoryFollowsTheKeepers(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		g, _ := r.LookupGroup("orders")
		primary := func() gate.Primary { p, _, _ := g.Gate.Current(); return p }
		hear := func(generation uint64, index int, address, lossless string) {
			next := grant(stamp(generation, api.StepIdle), generation, index, address, true)
			next.Confirmed = api.Confirmed{Era: "e", Lossless: lossless}
			ok(t, r.hear(next))
		}
		if g.Confirmed.Kept(g.Confirmed.History(primary()), primary()) {
			t.Error("older keepers promise nothing, but the history counts as kept")
		}
		hear(1, 0, addrA, "a")
		old := primary()
		since := g.Confirmed.History(old)
		ok(t, r.stopWriting(2, 0, addrA))
		ok(t, r.switchTo(2, 1, addrB))
		ok(t, r.give(stamp(2, api.StepIdle), api.RecoverWritingProxyDatasource, api.RecoverWritingProxyDatasourceRequest{HostGroup: "orders", Index: 1, Lossless: "a"}))
		if !g.Confirmed.Kept(since, primary()) || g.Confirmed.Kept(since, old) {
			t.Error("the order that opens the new primary must move the history to it")
		}
		for _, test := range []struct {
			name       string
			generation uint64
			lossless   string
			want       bool
		}{
			{"a stale grant", 1, "a", false},
			{"a fresh grant", 2, "a", true},
			{"a restart with a loss", 2, "b", false},
		} {
			proved := make(chan bool)
			go func() { proved <- g.Confirmed.Prove(t.Context(), since, primary()) }()
			time.Sleep(time.Millisecond) // simulated
			hear(test.generation, 1, addrB, test.lossless)
			if <-proved != test.want {
				t.Errorf("%s: want %v", test.name, test.want)
			}
		}
	})
}

func TestNewWorkWaitsForOtherProxiesReplays(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 1, 0, addrA, true)))
		ok(t, r.stopWriting(2, 0, addrA))
		ok(t, r.switchTo(2, 1, addrB))
		ok(t, r.give(stamp(2, api.StepIdle), api.RecoverWritingProxyDatasource, api.RecoverWritingProxyDatasourceRequest{HostGroup: "orders", Index: 1, OthersReplay: true}))
		g, _ := r.LookupGroup("orders")
		if !g.Replays.Waiting() {
			t.Error("after the order, new work does not wait")
		}
		for _, others := range []bool{true, false} {
			next := grant(stamp(2, api.StepIdle), 2, 1, addrB, true)
			next.OthersReplay = others
			ok(t, r.hear(next))
			if beat := r.heartbeat(1, api.StatusUp); g.Replays.Waiting() != others || beat.ClientsWait != others || beat.Replaying != nil {
				t.Errorf("others replay: %v, but the heartbeat is %+v", others, beat)
			}
		}
	})
}

func TestReplayHoldFollowsTheKeepers(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		wantHold := func(after, id string) {
			t.Helper()
			if holds := r.heartbeat(1, api.StatusUp).ReplayHolds; holds == nil || holds["orders"] != id {
				t.Errorf("after %s, the proxy reports %#v", after, holds)
			}
		}
		ok(t, r.stopWriting(2, 0, addrA))
		ok(t, r.switchTo(2, 1, addrB))
		for _, hold := range []api.ReplayHold{{ID: "a", LeftMS: 3000}, {}} {
			ok(t, r.give(stamp(2, api.StepIdle), api.RecoverWritingProxyDatasource, api.RecoverWritingProxyDatasourceRequest{HostGroup: "orders", Index: 1, ReplayHold: hold}))
			wantHold("an order", "a")
		}
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 1, 0, addrA, true)))
		wantHold("a stale grant", "a")
		for _, id := range []string{"b", ""} {
			next := grant(stamp(2, api.StepIdle), 2, 1, addrB, true)
			next.ReplayHold = api.ReplayHold{ID: id, LeftMS: 3000}
			ok(t, r.hear(next))
			wantHold("a grant", id)
		}
	})
}
