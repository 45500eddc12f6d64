package exchange

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestTheOperatorLearnsWhyASenderFails(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		r.put(fsm.PutMonitor{
			Hosts: []fsm.MonitorHost{{Name: "far", Allow: []string{"192.0.2.0/24"}}, {Name: "off", Allow: loopback, Disabled: true}},
			Items: []fsm.MonitorItem{{Host: "far", Key: "t", Type: fsm.ItemTrapper}, {Host: "zero-direct", Key: "off", Type: fsm.ItemTrapper, Disabled: true}},
		})
		for _, c := range []struct{ host, key, cause string }{
			{"zero-direct ", "trap.x", `host "zero-direct " not found`},
			{"zero-direct", "trap.y", `no item "trap.y"`},
			{"zero-direct", "login[hunter2]", `no item "login" with these parameters`},
			{"zero-direct", "agent.ping", "the type active, not trapper"},
			{"zero-direct", "off", `item "off" is disabled`},
			{"zero-host-1", "trap.one", `belongs to proxy "zero-proxy"`},
			{"far", "t", "127.0.0.1 is not on the host's allow-list"},
			{"off", "t", "the host is disabled"},
		} {
			request := `{"request":"sender data","data":[{"host":"zero-direct","key":"trap.x","value":1},{"host":%q,"key":%q,"value":1}]}`
			contains(t, r.ask(fmt.Sprintf(request, c.host, c.key)), "processed: 1; failed: 1; total: 2;")
			contains(t, r.contact(c.host).Error, c.cause)
		}
	})
}

func TestValuesOfOneSecondAreAllKept(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		const value = `{"host":"zero-direct","key":"trap.x","value":"1"`
		const request = `{"request":"sender data","data":[` + value + `},` + value + `},` + value + `,"clock":5},` + value + `,"clock":5}]}`
		r.ask(request)
		r.ask(request)
		equal(t, r.values(1), "1|1|1|1|1|1|1|1")
		r.disk.full.Store(true)
		contains(t, r.ask(request), `"response":"failed"`)
	})
}

func TestAgent2ContinuesItsLog(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		r.put(fsm.PutMonitor{
			Hosts:  []fsm.MonitorHost{{Name: "two", Allow: loopback}},
			Items:  []fsm.MonitorItem{{ID: 9, Host: "two", Key: "log[{$LOG}]", Type: fsm.ItemActive, ValueType: fsm.ValueLog, DelayS: 3}},
			Macros: []fsm.MonitorMacro{{Name: "{$LOG}", Value: "/global"}, {Host: "two", Name: "{$LOG}", Value: "/own"}},
		})
		contains(t, r.ask(`{"request":"agent data","host":"two","data":[{"itemid":9,"clock":1,"ns":1,"value":"line","lastlogsize":5},
		{"itemid":9,"clock":2,"ns":1,"lastlogsize":70,"mtime":8},{"itemid":2,"value":"1"}]}`), "processed: 2; failed: 1;")
		equal(t, r.values(9), "line")
		const request = `{"request":"active checks","host":"two","version":"6.0"}`
		contains(t, r.ask(request), `"key":"log[/own]"`, `"key_orig":"log[{$LOG}]"`, `"itemid":9`, `"delay":"3s"`, `"lastlogsize":70,"mtime":8`)
		r.cluster.cutOff.Store(true)
		equal(t, r.ask(request), "")
	})
}

func TestAnUnknownAgentRegisters(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newEmptyRig(t, Config{})
		const request = `{"request":"active checks","host":"new","host_metadata":"linux"}`
		index := r.cluster.State().Index()
		contains(t, r.ask(request), "host [new] not found")
		equal(t, r.cluster.State().Index(), index) // monitoring is not in use
		r.put(fsm.PutMonitor{Hosts: []fsm.MonitorHost{{Name: "other"}}})
		r.ask(request)
		got := *r.cluster.State().Registrations()[0]
		equal(t, got, fsm.Registration{Host: "new", IP: "127.0.0.1", Port: 10050, Metadata: "linux", Since: got.Since})
		equal(t, r.contact("new").Requests, 2)
		r.put(fsm.PutMonitor{Hosts: []fsm.MonitorHost{{Name: "new", Allow: loopback}}})
		equal(t, r.ask(request), `{"response":"success","data":[]}`)
		equal(t, r.contact("new").Requests, 0)
	})
}
