package keeper

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// finds waits for a finding, and returns it.
func (f *rig) finds(kind, subject string, severity api.Severity) (found api.Finding) {
	f.t.Helper()
	eventually(f.t, string(severity)+" "+kind+" of "+subject, func() bool {
		var view api.ClusterViewAnswer
		return f.ask(api.ClusterView, struct{}{}, &view) == nil && slices.ContainsFunc(view.Findings, func(one api.Finding) bool {
			found = one
			return one.Kind == kind && one.Subject == subject && one.Severity == severity
		})
	})
	return found
}

func (a *actor) givesNotice() {
	a.f.t.Helper()
	if err := send(a.f.t, a.client, api.StopNotice, nil, struct{}{}, nil); err != nil {
		a.f.t.Fatal(err)
	}
}

func announcingWorld(t *testing.T, size int) (f *rig, silence func(*actor)) {
	f = world(t, size, "edition: 2\n"+autoDocument("  failsafe: false\n  verify_every: 0s\n  auto_clone: false"), short)
	return f, f.beating()
}

func TestAnnouncedStopOutlastsItsLeader(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := announcingWorld(t, 3)
		f.agents[2].givesNotice()
		silence(f.agents[2])
		first := f.finds("agent-silent", db2, api.SeverityNote)
		f.must(api.LeaderTransfer, api.LeaderTransferRequest{}, nil)
		if next := f.finds("agent-silent", db2, api.SeverityNote); next.Incident != first.Incident || !next.Deadline.Equal(first.Deadline) {
			t.Errorf("%+v has become %+v", first, next)
		}
		f.clock.advance(10 * time.Minute)
		f.finds("agent-silent", db2, api.SeverityCritical)
	})
}

func TestAnnouncedStopOfTheLastProxy(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := announcingWorld(t, 1)
		for _, p := range f.proxies {
			p.givesNotice()
		}
		if got := f.finds("proxy-leaseless", "orders", api.SeverityCritical); !got.StopsWrites {
			t.Errorf("%+v", got)
		}
	})
}

func TestAnnouncedStopNeedsItsEdition(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := apartWorld(t)
		level := f.state().FeatureLevel()
		f.agents[2].givesNotice()
		silence(f.agents[2])
		f.finds("agent-silent", db2, api.SeverityCritical)
		if now := f.state().FeatureLevel(); now != level {
			t.Errorf("the feature level rose from %d to %d", level, now)
		}
	})
}

func TestFailedProbeFromBeforeAStart(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		f.proxies[0].set(func(a *actor) { a.noLogin = map[string]string{db2: "connection refused"} })
		f.proxies[0].beat()
		f.finds("probe-refused", db2, api.SeverityCritical)
		f.agents[2].set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Started, b.UptimeS = 7, 60 } })
		f.agents[2].beat()
		var view api.ClusterViewAnswer
		f.must(api.ClusterView, struct{}{}, &view)
		if got := briefly(view); slices.Contains(got, "probe-refused "+db2) || !slices.Contains(got, "rehearsal-unknown "+db2) {
			t.Errorf("just after the start: %q", got)
		}
	})
}

func TestAnnouncedStopEndsWithACrash(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, silence := announcingWorld(t, 1)
		a := f.agents[2]
		a.announcesStop("2")
		f.finds("announced-work", a.id, api.SeverityNote)
		silence(a)
		f.finds("agent-silent", db2, api.SeverityNote)
		crash := api.EventReportRequest{Events: []api.Event{{Kind: api.EventCrash, Time: time.Now(), Detail: "SIGSEGV"}}}
		if err := send(t, a.client, api.EventReport, nil, crash, nil); err != nil {
			t.Fatal(err)
		}
		f.finds("agent-silent", db2, api.SeverityCritical)
	})
}
