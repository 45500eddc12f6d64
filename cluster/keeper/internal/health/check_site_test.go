package health

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestJudgeSite(t *testing.T) {
	lag := func(seconds int64) func(*siteFacts) {
		return func(s *siteFacts) { s.LagMS, s.PurgeInS = new(seconds*1000), new(3600-seconds) }
	}
	movedIn := func(extra string) func(*siteFacts) {
		return func(s *siteFacts) {
			s.Site = api.Site{SiteRole: api.SiteRole{Role: api.SiteMain}, Outside: true, Extra: extra}
		}
	}
	for name, test := range map[string]struct {
		change       func(*siteFacts)
		first, later string
	}{
		"a sound standby":        {lag(1), "", ""},
		"its main site":          {func(s *siteFacts) { s.Role, s.OtherRole = api.SiteMain, api.SiteStandby }, "", ""},
		"saved extra writes":     {func(s *siteFacts) { s.ExtraFile = "db1:/extra" }, "", ""},
		"a new leader in a move": {func(s *siteFacts) { s.OtherRole, s.yielded = "", true }, "note no-site-writable", "critical no-site-writable"},
		"a lost connection":      {func(s *siteFacts) { s.Receiving = false }, "note standby-behind", "warning standby-behind"},
		"a stopped applier":      {func(s *siteFacts) { s.Broken = true }, "warning standby-behind", "warning standby-behind"},
		"an applier's error":     {func(s *siteFacts) { lag(5)(s); s.Problem = "1950" }, "note standby-behind", "warning standby-behind"},
		"an unknown lag":         {func(s *siteFacts) { s.LagMS = nil }, "note standby-behind", "warning standby-behind"},
		"a copy":                 {func(s *siteFacts) { s.Receiving, s.Copying = false, "r1" }, "", ""},
		"a lag":                  {lag(1799), "warning standby-behind", "warning standby-behind"},
		"half of the logs":       {lag(1800), "warning standby-behind critical source-purges", "warning standby-behind critical source-purges"},
		"a gap in the link":      {func(s *siteFacts) { s.silent, s.Receiving = 20*time.Second, false }, "note site-silent", "note site-silent"},
		"a gap, and no copy":     {func(s *siteFacts) { s.silent, s.Broken = 20*time.Second, true }, "warning site-silent", "warning site-silent"},
		"a silent site":          {func(s *siteFacts) { s.silent, s.Receiving = time.Hour, false }, "warning site-silent", "warning site-silent"},
		"a move":                 {func(s *siteFacts) { s.OtherRole = api.SiteStandby }, "note no-site-writable", "critical no-site-writable"},
		"a frozen site":          {func(s *siteFacts) { s.Role, s.Receiving = api.SiteFrozen, false }, "critical site-frozen", "critical site-frozen"},
		"a source turned off":    {movedIn(""), "", ""},
		"a written source":       {movedIn("0-1-9"), "critical source-written", "critical source-written"},
	} {
		for lasted, want := range map[time.Duration]string{3 * time.Second: test.first, sitePatience: test.later} {
			s := siteFacts{group: "orders", lasted: func(finding.Kind) time.Duration { return lasted }, Site: api.Site{
				SiteRole: api.SiteRole{Role: api.SiteStandby}, OtherRole: api.SiteMain, Keepers: []string{"far:7001"}, Receiving: true, LagMS: new(int64(0)),
			}}
			test.change(&s)
			var words []string
			for _, f := range s.judge() {
				words = append(words, string(f.Severity), f.Kind)
				if (s.Broken || s.Problem != "") && strings.Contains(f.Remedy, "by itself") {
					t.Errorf("%s: %s", name, f.Remedy)
				}
			}
			if got := strings.Join(words, " "); got != want {
				t.Errorf("%s, after %v: %q, want %q", name, lasted, got, want)
			}
		}
	}
}

func TestOnlyAStalledCopyWarns(t *testing.T) {
	running := &api.TaskReport{}
	for want, views := range map[bool][]api.Rewind{
		true: {
			{State: "restoring"}, {State: "finishing", Progress: running}, {State: "swapping", SinceMS: 3590_000},
			{State: "done", Replicas: []api.RewindServer{{Waits: "its turn"}, {Clone: running}}},
		},
		false: {{State: "restoring", Waits: "no donor"}, {State: "swapping", Progress: running}, {State: "done", Replicas: []api.RewindServer{{}}}},
	} {
		for _, view := range views {
			if advances(view, time.Unix(3600, 0)) != want {
				t.Errorf("%+v: want %v", view, want)
			}
		}
	}
}

func TestRebuildsAfterACopyAreNotes(t *testing.T) {
	s := newScene(t)
	s.group.Rewind = fsm.Rewind{ID: "r1", State: fsm.RewindFinishing, Target: fsm.RewindTarget{Copy: "clone"}}
	for stalled, want := range map[bool]int{false: 2, true: 4} {
		out := report{group: "orders"}
		out.add(noteUntil(finding.HistoryAbandoned.About(s.subject, "old data"), stalled), finding.RebuildRunning.About(s.subject, "a clone"),
			finding.ServerDisk.About(s.subject, "full"), finding.ServerDown.About(envtest.Servers[1], "down"))
		if got := finding.Problems(s.reporter.conclude(s.store.State(), &out)); len(got) != want {
			t.Errorf("stalled %v: %v", stalled, got)
		}
	}
}
