package fleet

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

type agentSays = api.AgentHeartbeatRequest

// readers reports a sound primary and a sound replica after a change, and returns the replica's entry in a proxy's grant.
func (r *rig) readers(change func(primary, replica *agentSays)) api.ReadServer {
	r.t.Helper()
	view := func() *api.ClientView {
		return &api.ClientView{Settings: map[string]string{"sql_mode": "", "init_connect": ""}, Filters: map[string]string{}}
	}
	alive := api.MySQLStatus{Status: 1}
	primary := agentSays{MySQL: alive, KnowsFlavor: true, ServerID: "1", Position: "0-1-10", Clients: view()}
	replica := agentSays{MySQL: alive, KnowsFlavor: true, ServerID: "2", Position: "0-1-9", Clients: view(),
		ReadOnly: true, Source: db0, Receiving: true, Committed: r.store.State().Group("orders").Committed}
	change(&primary, &replica)
	r.must(r.agent(db0, primary))
	r.must(r.agent(db1, replica))
	list := r.must(r.proxy("p1", api.ProxyHeartbeatRequest{Status: api.StatusUp, Reads: map[string]api.ReadReport{"orders": {}}})).Grants[0].Readers
	if len(list) != 3 || list[0].Unfit != "it is the primary" || list[1].Address != db1 || list[2].Unfit == "" {
		r.t.Fatalf("the grant names %+v", list)
	}
	return list[1]
}

func sound(_, _ *agentSays) {}

func TestWhoMayServeReads(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		if got := r.readers(sound); got.Unfit != "" || got.Recorded {
			t.Fatalf("a sound replica outside the record: %+v", got)
		}
		const one, two = "aaaaaaaa-0000-0000-0000-000000000000", "bbbbbbbb-0000-0000-0000-000000000000"
		for i, c := range []struct {
			want   string
			change func(primary, replica *agentSays)
		}{
			{"filters Replicate_Ignore_DB", func(_, b *agentSays) { b.Clients.Filters["Replicate_Ignore_DB"] = "shop" }},
			{"not reported its filters", func(_, b *agentSays) { b.Clients = nil }},
			{"binlog_ignore_db", func(a, _ *agentSays) { a.Clients.Filters["binlog_ignore_db"] = "shop" }},
			{"drops", func(_, b *agentSays) { b.IgnoresSource = true }},
			{"that the primary lacks", func(_, b *agentSays) { b.Position = "0-2-11" }},
			{"that the primary lacks", func(_, b *agentSays) { b.Position = "0-1-9,5-2-1" }},
			{"that the primary lacks", func(a, b *agentSays) {
				a.Position, b.Position, b.ServerUUID = one+":1-10", one+":1-9,"+two+":1", two
			}},
			{"errant", func(_, b *agentSays) { b.Unfit = "it is errant" }},
			{"delayed", func(_, b *agentSays) { b.DelayS = 60 }},
			{"writable", func(_, b *agentSays) { b.ReadOnly = false }},
			{"does not follow", func(_, b *agentSays) { b.Source = db2 }},
			{"does not follow", func(_, b *agentSays) { b.Receiving = false }},
			{"does not follow", func(_, b *agentSays) { b.Committed++ }},
			{"does not answer", func(_, b *agentSays) { b.HungMS = 1 }},
			{"too old", func(_, b *agentSays) { b.KnowsFlavor = false }},
			{"sql_mode differs", func(_, b *agentSays) { b.Clients.Settings["sql_mode"] = "ANSI" }},
			{"init_connect differs", func(_, b *agentSays) { b.Clients.Settings["init_connect"] = "SET NAMES latin1" }},
			{"primary's agent", func(a, _ *agentSays) { a.Clients = nil }},
		} {
			if got := r.readers(c.change).Unfit; !strings.Contains(got, c.want) {
				t.Errorf("case %d: the replica is unfit for %q, want %q", i, got, c.want)
			}
		}

		r.readers(sound)
		g := r.store.State().Group("orders")
		for apart, fit := range map[string]bool{fsm.ApartObserver: true, fsm.ApartZone: true, fsm.ApartHandsOff: false, fsm.ApartAbandoned: false} {
			server := r.server.describe(r.store.State(), g, db1)
			server.Apart = apart
			if why := eligibility.Judge(eligibility.Reads, server).Bar().Text; (why == "") != fit {
				t.Errorf("%s: unfit for %q", apart, why)
			}
		}
		r.silence(2 * timing.Lease)
		if got := r.server.readServers(r.store.State(), g, api.ReadReport{})[1].Unfit; got != "its agent is silent" {
			t.Errorf("without heartbeats the replica is unfit for %q", got)
		}
		if list := r.must(r.proxy("p1", up)).Grants[0].Readers; list != nil {
			t.Errorf("a proxy that splits no reads is told of %+v", list)
		}
	})
}
