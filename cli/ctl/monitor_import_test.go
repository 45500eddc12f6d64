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
	_, example, _ := strings.Cut(fileText(t, "../../docs/extras/zabbix.md"), "```yaml\n")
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

var badImports = map[string]string{
	"# nothing\n":                            "nothing to import",
	"\xff\xfeh\x00":                          "UTF-8",
	"zabbix_export: {}":                      "an export of Zabbix",
	"- name: a":                              "want the keys",
	"hosts: [a]":                             "want a mapping",
	"hosts:\n\t- name: a":                    "-:2:",
	"hosts:\n- name: a\n  adress: b":         "-:3:3: adress: unknown key; want address,",
	"hosts:\n- name: a\n  name: b":           "-:3:3:",
	"hosts:\n- name: a\n  proxy:":            "proxy: the value is missing",
	"hosts:\n- name: a\n- name: a":           "appears twice",
	"hosts:\n- name: a\n- name: a/b":         "-:3:",
	"hosts:\n- {name: a, disabled: perhaps}": "true or false",
	"hosts: *all":                            "no anchor",
	"hosts: &a [*a]":                         "want a mapping",
	"hosts: {name: a, items: {host: b}}":     "no key host",
	"macros:\n- name: {$A}":                  "quotes",
	"items:\n- {host: a, key: load[a,b]}":    "quotes",
	"items:\n- {host: a, key: b, every: x}":  "whole seconds",
}

func TestABadImportSendsNothing(t *testing.T) {
	for content, want := range badImports {
		f := monitored()
		if got := importText(f, "import", content); got.code != ExitBadInput || !strings.Contains(got.err, want) || len(f.calls) > 0 {
			t.Errorf("%q: %+v, want %q", content, got, want)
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

func FuzzMonitorFile(f *testing.F) {
	for content := range badImports {
		f.Add(content)
	}
	f.Add("- {name: a, allow: ['::1'], items: &i [{key: k, step: ['multiplier,8']}]}\n- {name: b, items: [*i]}")
	f.Fuzz(func(t *testing.T, content string) {
		if _, err := parseMonitorFile("f", []byte(content), hostForm); err != nil && exitOf(err) != ExitBadInput {
			t.Error(err)
		}
	})
}
