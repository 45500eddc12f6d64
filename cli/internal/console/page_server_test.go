package console

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const handsOff = "act?do=hands-off&group=orders&address=10.1.0.2:3306"

func TestServerPage(t *testing.T) {
	b := newBench(t, newFake(2))
	b.get("server?address=db1").says("Primary of orders", "move the primary first", "orders-2", "!Begin maintenance mode")
	b.get("server?address=10.1.0.2:3306").says("db2 · zero", "Semi-sync acknowledges", "Begin maintenance mode", "Make it the primary")
	b.get("server?address=db9").is(http.StatusNotFound)
	b.with(b.spoil)
	b.broken[api.TaskList], b.broken[api.SwitchList] = errors.New("no list of tasks"), errors.New("no list of switches")
	b.view.Agents = b.view.Agents[:5]
	b.tick()
	b.get("server?address=db2").says("Lag 42 s", "time_zone", "list of tasks", "list of switches", "!server-down")
	b.get("server?address=db3").says("db3 down", "server-down", "!Make it the primary", "!CPU")
	b.get("server?address=10.1.1.3:3306").says("No agent has registered")
}

func TestServerMaintenance(t *testing.T) {
	b := asOperator(t, newFake(1))
	b.get(handsOff + "&to=on&for=-1h").is(http.StatusBadRequest)
	b.get(handsOff + "&to=off").is(http.StatusConflict)
	b.get(handsOff + "6&to=on").is(http.StatusNotFound)
	form := b.get(handsOff + "&to=on").form("why")
	b.move(1)
	b.post("act", form).is(http.StatusConflict).says("db2 is the primary")
	b.move(0)

	hold := &api.Hold{By: "anna", Reason: "new disks", Since: b.now, Until: new(b.now.Add(time.Hour))}
	b.view.Groups[0].Datasources[1].HandsOff = hold
	b.tick()
	b.get("server?address=db2").says("new disks", "until 2026-03-01 15:30:02 UTC", "End maintenance mode", "!Make it the primary")
	form = b.get(handsOff + "&to=off").form("")
	hold.Since = b.now
	b.post("act", form).says("outdated")
	b.wrote()
	b.post("act", b.get(handsOff+"&to=off").form("")).is(http.StatusSeeOther)
	b.wrote(written{"anna", api.GroupHandsOff, api.GroupHandsOffRequest{HostGroup: "orders", Address: "10.1.0.2:3306"}})
}

func TestFindingsSwitchesAndChartsHaveNames(t *testing.T) {
	f := newFake(2)
	f.spoil()
	f.view.Findings[0].Since = f.now
	f.switches[1].OutageMS, f.switches[1].Choice, f.switches[2].Provisional = 20000, "10.1.0.3:3306 was passed over", true
	b := newBench(t, f)
	page := b.get(home).says("The server at db3 is down. Since 2026-03-01 14:30:00 UTC. Open db3", "On the host of db3")
	if !strings.Contains(page.Body.String(), `/docs/runbook.md#server-down"`) {
		t.Error("the finding has no link to the runbook")
	}
	b.get("switch?id=orders-1").says("The keepers chose db1: db3 was passed over.", "Whole outage about 20")
	b.get("switches").says("db2 → db1 about 20", "→ not chosen yet", "!detection")
	if _, got := data[Charts](b.get("api/v1/charts?name=orders")); got.Charts[0].Series[0].Label != "db2" || got.Charts[0].Series[0].Name != "10.1.0.2:3306" {
		t.Errorf("the first line is %+v", got.Charts[0].Series[0])
	}
	b.get("api/v1/fleet").says("the server at 10.1.0.3:3306 is down")
}

func TestTitlesAlarm(t *testing.T) {
	all := scenes()
	for scene, title := range map[string]string{"healthy": "Fleet · zero", "spoiled": "✖ 1 critical · Fleet", "no leader": "✖ No leader · Fleet"} {
		text := newBench(t, all[scene]).get(home).text()
		if !strings.HasPrefix(text, title) || strings.Contains(text, "writes stop") != (scene == "no leader") {
			t.Errorf("%s: %s", scene, text)
		}
	}
	newBench(t, all["spoiled"], withLogins).get("login").says("!critical")
}

func TestTrustPage(t *testing.T) {
	b := newBench(t, newFake(1))
	b.get("trust").says("may do anything", "Issued by wall viewer expired", "db1 agent valid", "old-ci operator revoked", "proxy p3", "10.2.0.0/16", "k2 unknown")
	b.get("trust?q=revoked").says("old-ci", "!db1")
}
