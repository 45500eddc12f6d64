package ctl

import (
	"slices"
	"testing"
)

func TestFlagsReadLiterals(t *testing.T) {
	f := healthy()
	if got := (run{fake: f, env: map[string]string{"ZERO_KEEPERS": "a:1, b:2"}}).do("config", "list"); got.code != ExitOK || !slices.Equal(f.opened.Endpoints, []string{"a:1", "b:2"}) {
		t.Errorf("%+v, connected to %q", got, f.opened.Endpoints)
	}
	got, _ := servicePutOf(t, relays(), "web --max-connections 010 --idle-timeout 1d --drain=yes --allow-from [10.0.0.0/8]")
	if got.MaxConnections != 10 || got.IdleTimeoutMs != 86_400_000 || !got.Draining || !slices.Equal(got.Allow, []string{"10.0.0.0/8"}) {
		t.Errorf("%+v", got)
	}
}

func TestMonitorFileReadsLiterals(t *testing.T) {
	const file = "hosts:\n  - name: db1\n    id: 010\n    disabled: yes\n    items:\n      - key: k\n        every: 0.5d 1h\n" +
		"rules:\n  - name: lan\n    proxy: dc1\n    check: tcp:22\n    range: [10.0.0.1-9, 10.0.1.0/24]\n"
	got, err := parseMonitorFile("f", []byte(file), nil)
	if err != nil || got.Hosts[0].ID != 10 || !got.Hosts[0].Disabled || got.Items[0].DelayS != 13*3600 || got.Rules[0].Range != "10.0.0.1-9,10.0.1.0/24" {
		t.Errorf("%+v, %v", got, err)
	}
}
