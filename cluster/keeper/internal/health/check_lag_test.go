package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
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

func TestLagHasTheAgentsCause(t *testing.T) {
	g := &fsm.HostGroup{Name: "orders", Datasources: []string{"a:1", "b:1"}}
	beat := fleet.AgentBeat{Contact: fleet.Contact{Heard: true}}
	beat.Source, beat.LagMS = "a:1", 40_000
	if f := lagFinding(g, "b:1", beat, lagLimit); !strings.HasSuffix(f.Text, "40s behind its source; the limit is 30s") || f.Remedy == "" {
		t.Errorf("from an older agent: %+v", f)
	}
	beat.Backlog = api.Backlog{Cause: "its applier runs ALTER TABLE on shop.t", Remedy: "Wait."}
	if f := lagFinding(g, "b:1", beat, lagLimit); !strings.HasSuffix(f.Text, beat.Backlog.Cause) || f.Remedy != "Wait." {
		t.Errorf("with a cause: %+v", f)
	}
}

func TestCostOfAFailoverDuringLag(t *testing.T) {
	candidate := func(lagMS, applyMS int64) *eligibility.Server {
		s := &eligibility.Server{Address: "c:1"}
		s.LagMS, s.Backlog.ApplyMS = lagMS, applyMS
		return s
	}
	for want, s := range map[string]*eligibility.Server{
		"no candidate":                         nil,
		"go to c:1 at once":                    candidate(1000, 0),
		"size is unknown":                      candidate(-1, 0),
		"40s of writes, which may take longer": candidate(40_000, 0),
		"40s of writes, about 1m20s":           candidate(40_000, 80_200),
	} {
		if got := failoverCost(s); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}
