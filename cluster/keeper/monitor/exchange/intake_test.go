package exchange

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
)

const acknowledged = `{"upload":"enabled","response":"success"}`

// records returns history data whose ids, clocks and values run from first to last.
func records(item uint64, first, last int) string {
	var list []string
	for id := first; id <= last; id++ {
		list = append(list, fmt.Sprintf(`{"itemid":%d,"id":%[2]d,"clock":%[2]d,"ns":0,"value":"%[2]d"}`, item, id))
	}
	return `"history data":[` + strings.Join(list, ",") + `]`
}

func TestRedeliveryAfterAFullHistory(t *testing.T) {
	r := newRig(t, Config{})
	equal(t, r.data(records(990001, 1, 2)), acknowledged)
	r.disk.full.Store(true)
	contains(t, r.data(records(990001, 1, 3), `"interface availability":[{"interfaceid":201,"available":2}]`), `{"upload":"disabled","response":"failed"`)
	equal(t, r.cluster.State().MonitorInterface(201).Availability.State, fsm.Unavailable)
	equal(t, r.data(), `{"upload":"disabled","response":"success"}`)
	contains(t, r.contact("zero-proxy").Error, "uploads are paused")
	r.disk.full.Store(false)
	equal(t, r.data(records(990001, 1, 4)), acknowledged)
	equal(t, r.values(990001), "1|2|3|4")
	equal(t, r.metric("values_total"), 4)
	equal(t, r.metric("skipped_records_total", skipDuplicate), 2)

	// A proxy with a new database starts again at id 1.
	equal(t, r.ask(`{"request":"proxy data","host":"zero-proxy","version":"6.0.14","session":"`+strings.ToUpper(token)+`",`+records(990002, 1, 1)+`}`), acknowledged)
	equal(t, r.values(990002), "1")
}

func TestAStaleKeeperLosesNothing(t *testing.T) {
	r := newRig(t, Config{})
	r.cluster.lag()
	r.put(fsm.PutMonitor{Items: []fsm.MonitorItem{{ID: 7, Host: "zero-host-1", Key: "new"}}})
	r.cluster.cutOff.Store(true)
	contains(t, r.data(records(7, 1, 1)), `"failed"`)
	contains(t, r.data(`"interface availability":[{"interfaceid":201,"available":2}]`), `"failed"`)
	contains(t, r.config(), `{"response":"failed"`)
	r.cluster.cutOff.Store(false)
	equal(t, r.data(records(7, 1, 1)), acknowledged)
	equal(t, r.values(7), "1")

	r.cluster.lag()
	r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "new", Allow: loopback}}})
	equal(t, r.ask(`{"request":"proxy heartbeat","host":"new"}`), `{"response":"success"}`)
}

func TestBadRecordsDoNotBlockAProxy(t *testing.T) {
	r := newRig(t, Config{})
	equal(t, r.data(`"auto registration":[{"clock":1,"dns":"localhost","port":"10050"}],"unknown table":[1],"history data":[
		{"itemid":"990001","clock":"1","ns":"1","value":7}, {"itemid":990001,"clock":2,"value":" 2.9\n"},
		{"itemid":990001,"clock":3,"value":"-1"}, {"itemid":990002,"clock":3,"value":"NaN"},
		7, {"itemid":990001,"clock":4}, {"itemid":990001,"clock":1795264747000,"value":"1"},
		{"itemid":404,"clock":1,"value":"1"}, {"itemid":1,"clock":1,"value":"1"}]`), acknowledged)
	equal(t, r.values(990001), `7|2|!the value "-1" does not fit the type unsigned`)
	equal(t, r.values(990002), `!the value "NaN" does not fit the type float`)
	equal(t, r.values(1), "") // not this proxy's item
	equal(t, r.metric("skipped_records_total", skipInvalid), 4)
	equal(t, r.metric("skipped_records_total", skipUnwanted), 2)
}

func TestABatchAboveAProxysOwnLimit(t *testing.T) {
	r := newRig(t, Config{})
	equal(t, r.data(records(990001, 1, 10001)), acknowledged)
	equal(t, r.metric("values_total"), 10001)
	contains(t, r.values(990001), "|10000|10001")
}
