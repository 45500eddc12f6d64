package exchange

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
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
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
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
	})
}

func TestAStaleKeeperLosesNothing(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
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
	})
}

func TestBadRecordsDoNotBlockAProxy(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		equal(t, r.data(`"auto registration":[{"clock":1,"dns":"localhost","port":"10050"}],"unknown table":[1],"history data":[
		{"itemid":"990001","clock":"1","ns":"1","value":7}, {"itemid":990001,"clock":2,"value":" 2.9\n"},
		{"itemid":990001,"clock":3,"value":"-1"}, {"itemid":990002,"clock":3,"value":"NaN"},
		7, {"itemid":990001,"clock":4}, {"itemid":990001,"clock":1795264747000,"value":"1"},
		{"itemid":404,"clock":1,"value":"1"}, {"itemid":1,"clock":1,"value":"1"}]`), acknowledged)
		equal(t, r.values(990001), `7|2|!the value "-1" does not fit the type unsigned`)
		equal(t, r.values(990002), `!the value "NaN" does not fit the type float`)
		equal(t, r.values(1), "") // not this proxy's item
		equal(t, r.metric("skipped_records_total", skipInvalid), 3)
		equal(t, r.metric("skipped_records_total", skipUnwanted), 2)
	})
}

func TestABatchAboveAProxysOwnLimit(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		equal(t, r.data(records(990001, 1, 10001)), acknowledged)
		equal(t, r.metric("values_total"), 10001)
		contains(t, r.values(990001), "|10000|10001")
	})
}

func TestOnlyLostRecordsAreAProxysError(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		equal(t, r.data(`"history data":[{"id":1,"itemid":990001,"clock":1,"ns":1}]`), acknowledged) // discarded as unchanged
		equal(t, r.metric("skipped_records_total", skipInvalid), 0)
		equal(t, r.contact("zero-proxy").Error, "")
		equal(t, r.data(`"history data":[{"id":2,"itemid":990001,"clock":"noon","value":"1"}]`), acknowledged)
		contains(t, r.contact("zero-proxy").Error, "unreadable or incomplete records: 1")
		equal(t, r.values(990001), "")
	})
}

func TestAProxyNamedAsInTheManual(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		const from = `"host":"Proxy #12","version":"5.4.0"}`
		contains(t, r.ask(`{"request":"proxy heartbeat",`+from), "not found")
		r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "Proxy #12", Allow: loopback}}})
		equal(t, r.ask(`{"request":"proxy heartbeat",`+from), `{"response":"success"}`)
		contains(t, r.ask(`{"request":"proxy config",`+from), `"hosts":`)
		equal(t, r.ask(`{"request":"proxy data",`+from), acknowledged)
	})
}

func TestNumbersAsScriptsPrintThem(t *testing.T) {
	for text, want := range map[string]string{
		"\"5\"\r\n": "5", "+18446744073709551615": "18446744073709551615", "0x1p4": "", "1_000": "", "Inf": "", "1e999": "", `""`: "",
	} {
		for _, valueType := range []int{fsm.ValueFloat, fsm.ValueUnsigned} {
			if got, ok := number(text, valueType); got != want || ok != (want != "") {
				t.Errorf("%q as type %d: got %q, %v", text, valueType, got, ok)
			}
		}
	}
}

func TestAnAgentsErrorStoresNoSecret(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		dir := t.TempDir()
		must(t, os.WriteFile(dir+"/token", []byte("hunter2\n"), 0o600))
		r := newRig(t, Config{SecretsDir: dir})
		r.put(fsm.PutMonitor{
			Items:  []fsm.MonitorItem{{ID: 7, Host: "zero-host-1", Key: "log[{$DIR}/{$TOKEN:a}]"}},
			Macros: []fsm.MonitorMacro{{Name: "{$DIR}", Value: "/srv"}, {Name: "{$TOKEN}", Secret: "token"}},
		})
		const record = `"history data":[{"itemid":7,"state":1,"value":"no file /srv/hunter2"}]`
		equal(t, r.data(record), acknowledged)
		must(t, os.Remove(dir+"/token"))
		equal(t, r.data(record), acknowledged)
		contains(t, r.values(7), "!no file /srv/{$TOKEN}|!the keeper hides this error")
		lacks(t, r.values(7), "hunter2")
	})
}

func TestRepeatedOutageKeepsItsError(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		for _, c := range []struct {
			state      int
			sent, want string
		}{
			{fsm.Unavailable, "refused", "refused"}, {fsm.Unavailable, "", "refused"}, {fsm.Unavailable, "timed out", "timed out"},
			{fsm.Available, "", ""}, {fsm.Unavailable, "", ""},
		} {
			contains(t, r.data(fmt.Sprintf(`"interface availability":[{"interfaceid":201,"available":%d,"error":%q}]`, c.state, c.sent)), success)
			equal(t, r.cluster.State().MonitorInterface(201).Availability.Error, c.want)
		}
	})
}
