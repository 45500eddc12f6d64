package exchange

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func TestConfiguration(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{SecretsDir: secrets(t)})
		r.put(fsm.PutMonitor{
			Hosts: []fsm.MonitorHost{
				{ID: 5, Name: "db", Proxy: "zero-proxy", InterfaceID: 6, Address: "db.example:10050", Allow: loopback},
				{Name: "hidden-disabled", Proxy: "zero-proxy", Disabled: true}, {Name: "hidden-foreign", Proxy: "zero-locked"},
			},
			Items: []fsm.MonitorItem{
				{ID: 10, Host: "db", Key: `t["a"]`, Type: fsm.ItemTrapper, Steps: []fsm.MonitorStep{{Type: 5, Params: "(.*)\n\\1"}}},
				{Host: "db", Key: "hidden", Disabled: true},
			},
			Macros: []fsm.MonitorMacro{{ID: 7, Host: "db", Name: "{$PW}", Secret: "pw"}, {Host: "hidden-foreign", Name: "{$A}", Value: "hidden"}},
			Rules: []fsm.MonitorRule{
				{ID: 8, Name: "lan", Proxy: "zero-proxy", Range: "192.0.2.1-9", DelayS: 60, Checks: []fsm.MonitorCheck{{ID: 9, Type: 12}}},
				{Name: "hidden", Proxy: "zero-locked"},
			},
		})
		old := r.ask(`{"request":"proxy config","host":"zero-proxy","version":"5.4.0"}`)
		contains(t, old, `[6,5,1,1,0,"","db.example","10050",0]`, `[7,5,"{$PW}","hunter2",1]`, `[10,2,5,"t[\"a\"]","0",0,"127.0.0.0/8",null]`,
			`[160,10,1,5,"(.*)\n\\1"]`, `[8,"lan","192.0.2.1-9","60s"]`, `[9,8,12,"","0"]`)
		for _, body := range []string{old, r.config()} {
			lacks(t, body, "hidden")
			_, err := zabbix.ParseConfig([]byte(body))
			must(t, err)
		}

		r.put(fsm.PutMonitor{Macros: []fsm.MonitorMacro{{Name: "{$B}", Secret: "absent"}}})
		contains(t, r.config(), `{"response":"failed"`)
		contains(t, r.contact("zero-proxy").Error, `macro {$B}: read the secret "absent"`)
	})
}

func TestRefusedConfiguration(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, Config{})
		equal(t, r.ask(`{"request":"proxy config","host":"zero-proxy","version":"6.4.1"}`), `{"response":"failed","info":"protocol version 6.4 is not supported"}`)
		answer := r.ask(`{"request":"proxy config","host":"` + strings.Repeat("x", maxName) + `"}`)
		contains(t, answer[:min(len(answer), 127)], `"failed"`, `"}`)
	})
}

func TestExpandKey(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{`k[{$A},x{$A}y,{$B}]`, `v`, `k[v,xvy,{$B}]`},
		{`k[x{$A}, {$A}]`, `a,b]`, `k["xa,b]", "a,b]"]`},
		{`k["{$A},\"",[{$A},2]]`, `"q`, `k["\"q,\"",["\"q",2]]`},
		{`k[{$A:"a,b"},,]`, `{$A}`, `k[{$A},,]`},
		{`k["{$A}",1]`, `C:\`, `k[C:\,1]`},
		{`k[{$A},1]`, `a,\`, `k[{$A},1]`},
		{`k["{$A}`, ``, `k["`},
	} {
		got, err := new(Server).expandKey(c.key, map[string]*fsm.MonitorMacro{"{$A}": {Value: c.value}})
		must(t, err)
		equal(t, got, c.want)
	}
}
