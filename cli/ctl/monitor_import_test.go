package ctl

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func importText(f *fake, command, content string) outcome {
	return run{fake: f, stdin: content}.do(strings.Fields("monitor " + command + " -")...)
}

func TestImportOfTheManualsExample(t *testing.T) {
	_, example, _ := strings.Cut(fileText(t, "../../docs/extras/zabbix.md"), "### Import files\n")
	_, example, _ = strings.Cut(example, "```yaml\n")
	example, _, _ = strings.Cut(example, "```")
	for _, content := range []string{
		example, strings.TrimSpace(example), "\ufeff" + strings.ReplaceAll(example, "\n", "\r\n"),
		"# site\n---\n" + strings.Replace(example, "\nhosts:", "\n---\nhosts:", 1) + "---\n",
		strings.Replace(example, "\nhosts:", "\n---\n# nothing\n---\nhosts:", 1),
	} {
		f := monitored()
		if got := importText(f, "import", content); got.code != ExitOK || len(f.calls) != 1 {
			t.Fatalf("%q: %+v", content, got)
		}
		golden(t, "json/monitor-import.txt", strings.ReplaceAll(f.calls[0].Body, "},{", "},\n{")+"\n")
	}
}

func TestImportKeepsText(t *testing.T) {
	for content, want := range map[string]string{
		"- name: 007": `"name":"007"`,
		"- name: no":  `"name":"no"`,
		"- {name: a, macros: [{name: V, value: 1.10}]}": `"value":"1.10"`,
		`{"hosts": [{"name": "a", "disabled": true}]}`:  `"disabled":true`,
		"- name: >-\n    a\n    b":                      `"name":"a b"`,
		"- name: a\n  items:\n  - key: k[\"a b\",{$P}]": `"key":"k[\"a b\",{$P}]"`,
	} {
		f := monitored()
		if got := importText(f, "host import", content); got.code != ExitOK || !strings.Contains(f.calls[0].Body, want) {
			t.Errorf("%q: %+v, sent %v", content, got, f.calls)
		}
	}
}

func TestALargeImportGoesInParts(t *testing.T) {
	var file strings.Builder
	file.WriteString("items:\n")
	for i := range 1400 {
		fmt.Fprintf(&file, "- {host: a, key: 'k%d[%s]'}\n", i, strings.Repeat("<", i/1100*400))
	}
	file.WriteString("hosts: [{name: a}]\n")
	f, refusedCall := monitored(), 0
	f.handlers[api.MonitorPut] = func(body []byte) (any, error) {
		var r api.MonitorPutRequest
		err := json.Unmarshal(body, &r)
		n := len(r.Hosts) + len(r.Items)
		if len(f.calls) == refusedCall || n > api.MaxMonitorPut || len(body) > 300<<10 || !r.Replace || len(f.calls) == 1 && len(r.Hosts) == 0 {
			err = api.Errorf(api.Conflict, "refused")
		}
		return api.MonitorPutAnswer{Added: n}, err
	}
	for i, want := range []outcome{{ExitOK, "1401 added", ""}, {ExitRefused, "", "refused"}, {ExitFailed, "", "1000 added"}} {
		f.calls, refusedCall = nil, i
		if got := importText(f, "import --replace", file.String()); got.code != want.code || !strings.Contains(got.out+got.err, want.out+want.err) {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}
