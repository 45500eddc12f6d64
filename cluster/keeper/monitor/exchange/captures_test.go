package exchange

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

const captures = "../../../../transport/zabbix/testdata/exchanges/"

// capture is a frame of a real Zabbix program.
type capture struct {
	Flags        zabbix.Flags
	JSON         json.RawMessage
	Hex          string          `json:"raw_hex"`
	Request      json.RawMessage `json:"request_json"`
	RequestFlags zabbix.Flags    `json:"request_flags"`
	frame        []byte
	body         string
}

func load(t *testing.T, name string) (c capture) {
	content, err := os.ReadFile(captures + name + ".json")
	must(t, err)
	must(t, json.Unmarshal(content, &c))
	c.frame, err = hex.DecodeString(c.Hex)
	if c.Hex == "" {
		c.frame = zabbix.Encode(c.Flags, c.JSON)
	}
	must(t, err)
	f, err := zabbix.Read(bytes.NewReader(c.frame), zabbix.Limits{})
	must(t, err)
	c.body = string(f.Body)
	return c
}

func named(t *testing.T, patterns ...string) (names []string) {
	for _, pattern := range patterns {
		files, _ := filepath.Glob(captures + pattern + ".json")
		if len(files) == 0 {
			t.Fatalf("no capture matches %s", pattern)
		}
		for _, file := range files {
			names = append(names, strings.TrimSuffix(filepath.Base(file), ".json"))
		}
	}
	return names
}

// unlike matches what must differ from the real server: a duration, a task's id, and Zabbix's default regular expressions.
var unlike = regexp.MustCompile(`spent: \d+\.\d{6}|"parent_taskid":\d+|\[1,"File systems.*?states for discovery"\]|\[1,1,"\^\(btrfs.*?\[12,2,.*?",",1\]`)

// matches compares the flags and the bytes of the body. Compressed bytes depend on the zlib library.
func matches(t *testing.T, got *zabbix.Frame, name string) {
	t.Helper()
	want := load(t, name)
	if got.Flags != want.Flags || unlike.ReplaceAllString(string(got.Body), "") != unlike.ReplaceAllString(want.body, "") {
		t.Errorf("%s:\ngot  %d %s\nwant %d %s", name, got.Flags, got.Body, want.Flags, want.body)
	}
}

func TestCapturedRefusals(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "zero-passive", Address: r.address}}})
		for _, name := range named(t, "refusal-*", "accepted-*") {
			c := load(t, name)
			answer := r.send(zabbix.Encode(c.RequestFlags, c.Request))
			if strings.HasPrefix(name, "refusal-data-") && strings.Contains(name, "version") { // the real server gives no reason
				contains(t, string(answer.Body), `{"response":"failed","info":"protocol version `)
				continue
			}
			matches(t, answer, name)
		}
		equal(t, r.values(990001)+r.values(990003), "")
		equal(t, r.metric("requests_total", "refused", "proxy data"), 4)
		contains(t, r.contact("zero-locked").Error, "127.0.0.1 is not on the proxy's allow-list")
		equal(t, r.metric("proxy_last_seen_timestamp_seconds", "zero-locked"), 0)
	})
}

func TestCapturedActiveProxy(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{AllowCommands: true})
		r.put(fsm.PutMonitor{Macros: []fsm.MonitorMacro{
			{ID: 2, Name: "{$SNMP_COMMUNITY}", Value: "public"}, {ID: 90001, Host: "zero-host-1", Name: "{$CMD}", Value: "echo hi"},
		}})
		index := r.cluster.State().Index()
		matches(t, r.send(load(t, "active-heartbeat-request").frame), "active-heartbeat-response")
		matches(t, r.send(load(t, "active-config-request").frame), "active-config-response-golden")
		matches(t, r.send(load(t, "active-data-request-history").frame), "active-data-response")
		equal(t, r.values(990002), "4.497559")
		equal(t, r.cluster.State().Index(), index)
		c := r.contact("zero-proxy")
		equal(t, fmt.Sprintln(c.Peer, c.Version, c.Requests, c.Config.IsZero()), "127.0.0.1 6.0.14 3 false\n")
		equal(t, r.metric("proxy_last_seen_timestamp_seconds", "zero-proxy"), int(c.Seen.Unix()))

		r.start(fsm.MonitorTask{Command: fsm.RemoteCommand{Text: "echo golden-task"}})
		r.start(fsm.MonitorTask{Key: "system.cpu.load[all,avg1]"})
		matches(t, r.send(load(t, "active-data-request-empty").frame), "active-data-response-tasks")
		for _, name := range named(t, "active-data-request-*") {
			matches(t, r.send(load(t, name).frame), "active-data-response")
		}
	})
}

func TestCapturedData(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		put := fsm.PutMonitor{
			Hosts: []fsm.MonitorHost{{Name: "h", Proxy: "zero-proxy", InterfaceID: 102, Address: "127.0.0.1:20199"}},
			Rules: []fsm.MonitorRule{{ID: 2, Name: "lan", Proxy: "zero-proxy", Checks: []fsm.MonitorCheck{{ID: 3, Type: 8}, {ID: 4, Type: 9}}}},
		}
		for _, id := range []uint64{30001, 30003, 31003, 31004} {
			put.Items = append(put.Items, fsm.MonitorItem{ID: id, Host: "h", Key: fmt.Sprintf("log[%d]", id), Type: fsm.ItemActive, ValueType: fsm.ValueLog})
		}
		r.put(put)
		for _, name := range named(t, "data-request-*", "redelivery-*") {
			matches(t, r.send(load(t, name).frame), "active-data-response")
		}
		contains(t, r.values(30003), "!Unsupported item key.")
		equal(t, r.values(31003), "line one|line two ü")
		contains(t, r.values(31004), "value-010074", "multi\nline \"q\"")
		state := r.cluster.State()
		contains(t, state.MonitorHost("h").Availability.Error, "Connection refused")
		equal(t, len(state.Discoveries()), 3)
		equal(t, state.Registrations()[0].Port, 20150)
		contains(t, r.config(), `"20199",2]`, `[31003,21,0]`)
	})
}

func TestCapturedAgent(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		r.put(fsm.PutMonitor{Items: []fsm.MonitorItem{
			{ID: 3, Host: "zero-direct", Key: "system.cpu.load[all,avg1]", Type: fsm.ItemActive, DelayS: 2},
			{ID: 4, Host: "zero-direct", Key: "no.such", Type: fsm.ItemActive, DelayS: 5},
		}})
		checks := regexp.MustCompile(`\{"key".*?\}`).FindAllString(strings.ReplaceAll(load(t, "agent-active-checks-response").body, " ", ""), -1)
		equal(t, string(r.send(load(t, "agent-active-checks-request").frame).Body), `{"response":"success","data":[`+checks[0]+","+checks[2]+","+checks[1]+"]}")
		for range 2 {
			contains(t, string(r.send(load(t, "agent-data-request").frame).Body), "processed: 3; failed: 0; total: 3;")
		}
		contains(t, string(r.send(load(t, "sender-data-request").frame).Body), "processed: 1; failed: 0; total: 1;")
		equal(t, r.values(1)+" "+r.values(3)+" "+r.values(4), "42 0.150879 !Unsupported item key.")
		equal(t, r.metric("skipped_records_total", skipDuplicate), 3)
	})
}
