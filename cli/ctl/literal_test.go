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
