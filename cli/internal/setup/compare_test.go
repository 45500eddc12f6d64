package setup

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

func TestOnlyEqualRowsArm(t *testing.T) {
	g := api.Group{Name: "g", Primary: "a", Datasources: []api.GroupMember{{Address: "a"}, {Address: "b"}, {Address: "late", Apart: api.ApartObserver}}}
	uncompared := func(v *api.Verification) { v.Run.Uncompared = []api.Uncompared{{Table: "shop.far"}} }
	for _, c := range []struct {
		want   string
		accept bool
		change func(*api.Verification)
	}{
		{"", false, func(*api.Verification) {}},
		{"no comparison", true, func(v *api.Verification) { *v = api.Verification{} }},
		{"no comparison", true, func(v *api.Verification) { v.Summary.Compared = time.Time{} }},
		{"ended as failed", true, func(v *api.Verification) { v.Run.State = api.TaskFailed }},
		{"b was not compared", true, func(v *api.Verification) { v.Full = &api.VerifyRun{Skipped: []api.SkippedServer{{Address: "b"}}} }},
		{"", false, func(v *api.Verification) { v.Run.Skipped = []api.SkippedServer{{Address: "late"}} }},
		{"shop.far", false, uncompared},
		{"", true, uncompared},
		{"clone start b --from a", true, func(v *api.Verification) { v.Differences = []api.StandingDifference{{Sides: [][]string{{"a"}, {"b"}}}} }},
	} {
		v := api.Verification{Summary: api.VerifySummary{Compared: time.Unix(1, 0)}, Run: &api.VerifyRun{State: api.TaskDone}}
		c.change(&v)
		if err := provenEqual(g, v, c.accept); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}
