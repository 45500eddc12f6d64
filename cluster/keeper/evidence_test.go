package keeper

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestZabbixBreaksATie(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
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
			why := k.switches.Survey.Diagnose(f.state(), f.state().Group("orders")).Why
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
	})
}
