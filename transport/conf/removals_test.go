package conf

import (
	"slices"
	"strings"
	"testing"
)

func TestRemovals(t *testing.T) {
	const group = "removes host group g (10.0.0.1:3306, 10.0.0.2:3306): "
	renamed := strings.NewReplacer("name: g", "name: h", "group: g", "group: h").Replace(minimal)
	for next, want := range map[string][]string{
		minimal: nil,
		strings.Replace(minimal, "10.0.0.2:3306", "10.0.0.3:3306,10.0.0.2:3306", 1): nil,
		strings.Replace(minimal, "10.0.0.2", "10.0.0.3", 1):                         {"takes 10.0.0.2:3306 out of host group g: only the remaining servers can become its primary"},
		renamed: {group + "its servers move to host group h"},
		strings.NewReplacer("10.0.0.2", "10.0.0.3", "app", "web").Replace(renamed): {
			group + "the proxies stop serving it, and its primary becomes read-only",
			"removes user app of host group g: its clients can no longer log in",
		},
	} {
		if got := Removals(mustParse(t, minimal), mustParse(t, next)); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
