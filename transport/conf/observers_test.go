package conf

import (
	"slices"
	"strings"
	"testing"
)

func TestObservers(t *testing.T) {
	document := func(more string) []byte {
		return []byte("basic: {config_name: c, user: u, password: \"${env:P}\"}\nusers: [{name: app, password: \"${env:P}\", host_group: g}]\n" +
			"host_groups:\n  - name: g\n    write: [\"a:1\", \"b:1\", \"c:1\"]\n    " + more + "\n")
	}
	for more, want := range map[string]string{
		`observers: "d:1"`:         "not in write",
		`observers: "c:1,c:1"`:     "in this list already",
		`observers: "b:1,c:1"`:     "every write would wait",
		`observers: "a:1,b:1,c:1"`: "one must be the primary",
	} {
		if _, err := Parse(document(more), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", more, err, want)
		}
	}
	good := document("observers: [\"c:1\"]\n    switch: {cross_zone_ack: true}")
	c, err := Parse(good, Options{})
	if err != nil || !slices.Equal(c.HostGroups[0].Observers, []string{"c:1"}) || !c.HostGroups[0].Switch.CrossZoneAck {
		t.Fatalf("%+v, %v", c, err)
	}
	if text := string(ForProxies(good)); strings.Contains(text, "observers") || strings.Contains(text, "cross_zone_ack") {
		t.Errorf("older proxies would refuse:\n%s", text)
	}
}
