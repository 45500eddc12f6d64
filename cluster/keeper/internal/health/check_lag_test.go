package health

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestJudgeDelays(t *testing.T) {
	g := &fsm.HostGroup{Name: "orders", Datasources: []string{"a:1", "b:1", "c:1"}}
	for _, test := range []struct {
		b, c time.Duration
		want []api.Severity
	}{
		{time.Second, 0, nil},
		{time.Hour, 0, []api.Severity{api.SeverityNote}},
		{time.Hour, time.Hour, []api.Severity{api.SeverityWarning, api.SeverityWarning}},
	} {
		var got []api.Severity
		for _, f := range judgeDelays(g, map[string]time.Duration{"b:1": test.b, "c:1": test.c}) {
			got = append(got, f.Severity)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("delays of %v and %v: %q, want %q", test.b, test.c, got, test.want)
		}
	}
}
