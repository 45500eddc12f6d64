package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/transport/api"
)

func TestFailoverAnnouncesNoGuessAndTellsItsOutage(t *testing.T) {
	open := api.Switch{
		ID: "orders-1", HostGroup: "orders", Kind: api.KindFailover, From: "db2:3306", To: "db1:3306", Open: true, Provisional: true,
		Steps: []api.SwitchStep{{State: "requested"}},
	}
	done := open
	done.Open, done.Provisional, done.State, done.To, done.ToIndex = false, false, switches.StateDone, "db3:3306", 2
	done.Choice, done.BlackoutMS, done.OutageMS = "it alone has received most", 557, 20000
	f := &fake{handlers: map[string]handler{
		api.SwitchStart: say(api.SwitchStarted{ID: open.ID}), api.SwitchList: say(api.SwitchListAnswer{Switches: []api.Switch{done}}),
		api.SwitchShow: func([]byte) (record any, _ error) {
			record, open = open, done
			return record, nil
		},
	}}
	got := run{fake: f}.do("failover", "orders", "--from", "0")
	if strings.Contains(got.out, "db1") || !strings.Contains(got.out, "chose db3:3306: it alone has received most") || !strings.Contains(got.out, "lasted about 20") {
		t.Errorf("%+v", got)
	}
	if got := (run{fake: f}).do("switch", "list"); !strings.Contains(got.out, "about 20") || strings.Contains(got.out, "detection") {
		t.Errorf("%+v", got)
	}
}
