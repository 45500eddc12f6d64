package setup

import (
	"strings"
	"testing"
)

func TestTheRelayPortServesNoEntriesUnlessAsked(t *testing.T) {
	r := &record{Options: Options{IP: "10.0.0.11", Ports: defaultPorts}}
	for settings, want := range map[string]string{"name: p1\n": "frame-sections-from: none\n", "frame-sections-from: 10.0.0.0/8\n": "10.0.0.0/8"} {
		if got := string(r.withRelay([]byte(settings))); !strings.Contains(got, want) || strings.Count(got, "frame-sections-from") != 1 {
			t.Errorf("%q becomes %q", settings, got)
		}
	}
}
