package keeper

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func (e *evidence) tie() {
	e.proxies, e.failing, e.deaf, e.zabbix, e.tieWins = 2, 1, []string{"b:1"}, "dc1", true
}

func TestOnlyFreshZabbixReportsCount(t *testing.T) {
	now := time.Now()
	host := func(state int, ago time.Duration) *fsm.MonitorHost {
		return &fsm.MonitorHost{Proxy: "dc1", Availability: fsm.Availability{State: state, Since: now.Add(-ago).UnixNano()}}
	}
	want := func(what, proxy string, silent time.Duration, hosts ...*fsm.MonitorHost) {
		if got := lostByZabbix(hosts, now, silent); got != proxy {
			t.Errorf("%s: %q, want %q", what, got, proxy)
		}
	}
	want("during the silence", "dc1", time.Minute, host(fsm.Unavailable, time.Second))
	want("before the silence", "", time.Second, host(fsm.Unavailable, time.Minute))
	want("long ago", "", time.Hour, host(fsm.Unavailable, 3*time.Minute))
	want("by a clock that was ahead", "", time.Minute, host(fsm.Unavailable, -time.Second))
	want("unknown", "", time.Minute, host(fsm.AvailabilityUnknown, time.Second))
	want("contradicted", "", time.Minute, host(fsm.Unavailable, time.Second), host(fsm.Available, time.Hour))
}

func TestZabbixBreaksATie(t *testing.T) {
	t.Parallel()
	f := world(t, 1, autoDocument("  vote_approve_ratio: 49\n"), short)
	silence := f.beating()
	f.must(api.MonitorPut, api.MonitorPutRequest{
		Proxies: []api.MonitorProxy{{Name: "dc1"}},
		Hosts:   []api.MonitorHost{{Name: "db0", Proxy: "dc1", InterfaceID: 1, Address: "127.0.0.1", Datasource: db0}},
	}, nil)
	f.probesFail()
	f.proxies[0].set(func(p *actor) { p.failing = false })
	silence(f.agents[0])
	k := f.leader().keeper.Load()
	eventually(t, "the proxies disagree", func() bool {
		_, why := k.evidenceOf(f.state(), f.state().Group("orders")).gone()
		return strings.Contains(why, "only 1 of 2")
	})
	report := fsm.MonitorReport{Proxy: "dc1", Interfaces: []fsm.InterfaceReport{{ID: 1, State: fsm.Unavailable}}}
	if _, err := k.cfg.Store.Propose(within(t), fsm.Header{}, &fsm.RecordMonitorReport{Report: report}); err != nil {
		t.Fatal(err)
	}
	s := f.opened()
	wantStates(t, s, wayDone...)
	if !strings.Contains(s.Reason, "Zabbix proxy dc1") {
		t.Errorf("the reason: %s", s.Reason)
	}
}
