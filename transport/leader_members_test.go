package transport

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTheGuideTriesTheMembers(t *testing.T) {
	for _, c := range []struct{ endpoints, down, want string }{
		{"a", "", "a b c"}, // a may be cut off from the others
		{"a", "a", "b c"},
		{"a y z", "", "a b c y z"}, // two keepers were replaced
		{"x y z", "x", "y z"},
		{"x y z", "x y z", "a b c"},
	} {
		g, now, picked := newGuide(strings.Fields(c.endpoints), time.Second), time.Now(), map[string]bool{}
		g.members = func() []string { return []string{"a", "b", "c"} }
		for address := range strings.FieldsSeq(c.down) {
			g.unreachable(address, now)
		}
		for range 6 {
			picked[g.pick(now)] = true
		}
		if got := strings.Join(slices.Sorted(maps.Keys(picked)), " "); got != c.want {
			t.Errorf("%+v: tried %s", c, got)
		}
	}
}
