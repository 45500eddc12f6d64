package monitor

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
)

func TestMonitorFileReadsLiterals(t *testing.T) {
	const file = "hosts:\n  - name: db1\n    id: 010\n    disabled: yes\n    items:\n      - key: k\n        every: 0.5d 1h\n" +
		"rules:\n  - name: lan\n    proxy: dc1\n    check: tcp:22\n    range: [10.0.0.1-9, 10.0.1.0/24]\n"
	got, err := parseMonitorFile("f", []byte(file), nil)
	if err != nil || got.Hosts[0].ID != 10 || !got.Hosts[0].Disabled || got.Items[0].DelayS != 13*3600 || got.Rules[0].Range != "10.0.0.1-9,10.0.1.0/24" {
		t.Errorf("%+v, %v", got, err)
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
		dial := func(connection.Options) (connection.Keepers, error) {
			t.Errorf("%q: the keepers were called", content)
			return nil, exit.ErrUnreachable
		}
		a := app.New(terminal.Streams{In: strings.NewReader(content), Out: io.Discard, Err: io.Discard}, dial, time.Now)
		a.Conn.Identity = connection.NoIdentity
		cmd := Command(a)
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs([]string{"import", "-"})
		if err := cmd.ExecuteContext(t.Context()); exit.Of(err) != exit.BadInput || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}

func FuzzMonitorFile(f *testing.F) {
	for content := range badImports {
		f.Add(content)
	}
	f.Add("- {name: a, allow: ['::1'], items: &i [{key: k, step: ['multiplier,8']}]}\n- {name: b, items: [*i]}")
	f.Fuzz(func(t *testing.T, content string) {
		if _, err := parseMonitorFile("f", []byte(content), hostForm); err != nil && exit.Of(err) != exit.BadInput {
			t.Error(err)
		}
	})
}
