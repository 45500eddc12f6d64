package events

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// night is a rig whose leader looks at findings.
type night struct {
	*rig
	feature.Agents
	start  time.Time
	silent bool
	watch  func(context.Context, []api.Finding)
}

func newNight(t *testing.T) *night {
	n := &night{rig: newRig(t)}
	n.start, n.env.Agents, n.env.Now = n.now, n, func() time.Time { return n.now }
	n.watch = n.WatchFindings()
	return n
}

func (n *night) Beat(string) (api.AgentHeartbeatRequest, bool) {
	return api.AgentHeartbeatRequest{}, !n.silent
}

// see shows the findings for so many seconds.
func (n *night) see(seconds int, list ...api.Finding) {
	for range seconds / 2 {
		n.watch(n.t.Context(), list)
		n.now = n.now.Add(2 * time.Second)
	}
}

func (n *night) recorded(kind, want string) {
	n.t.Helper()
	var lines []string
	for _, e := range n.list(api.EventListRequest{Kinds: []string{kind}}).Events {
		lines = append(lines, fmt.Sprintf("%s %s %.25s", e.Time.Sub(n.start), e.Outcome, e.Detail))
	}
	if got := strings.Join(lines, "; "); got != want {
		n.t.Errorf("the log has %q, want %q", got, want)
	}
}

func lag(severity api.Severity) api.Finding {
	return api.Finding{Kind: "replica-lag", Severity: severity, Group: "orders", Subject: envtest.Servers[1], Text: "lags"}
}

func TestFindingsBecomeEvents(t *testing.T) {
	for level, stored := range map[uint32]string{fsm.EventLevel: fsm.EventRoutine, 20: fsm.EventFinding} {
		n := newNight(t)
		n.store.Must(&fsm.RaiseFeatureLevel{Level: level})
		n.see(4, lag(api.SeverityCritical)) // the leader is new
		n.see(6)
		n.see(8, lag(api.SeverityWarning))
		n.see(4, lag(api.SeverityCritical))
		index := n.store.State().Index()
		n.see(60, lag(api.SeverityWarning))
		n.see(600)
		n.recorded(api.EventFinding, "10s warning lags; 18s critical lags; 1m22s cleared lasted 1m12s")
		state := n.store.State()
		if all, _ := state.EventsAfter(0, 0); state.Index() != index+1 || all[len(all)-1].Cause.Kind != stored {
			t.Errorf("level %d: %d entries for one change, and the last is %+v", level, state.Index()-index, all[len(all)-1])
		}
	}
}

func TestIgnoranceClearsNothing(t *testing.T) {
	n := newNight(t)
	n.see(10, lag(api.SeverityWarning))
	n.watch = n.WatchFindings()
	n.see(60)
	n.see(10, lag(api.SeverityWarning))
	n.silent = true
	n.see(600)
	n.recorded(api.EventFinding, "0s warning lags")
	n.silent, n.watch = false, n.WatchFindings()
	n.see(100)
	n.recorded(api.EventFinding, "0s warning lags; 11m20s cleared lasted 11m20s")
}

func TestFlappingMakesFewEvents(t *testing.T) {
	n := newNight(t)
	for range 200 {
		n.see(10, lag(api.SeverityWarning))
		n.see(30)
	}
	n.see(1000)
	list := n.list(api.EventListRequest{Kinds: []string{api.EventFinding}}).Events
	if len(list) != 8 || !strings.HasSuffix(list[7].Detail, "came 197 times") {
		t.Errorf("%d events, of which the last is %+v", len(list), list[len(list)-1])
	}
}

func TestTimeWithoutLeader(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const outage = "-1m0s critical the keepers had no leader; 0s cleared lasted 1m0s"
		ago := func(d time.Duration) time.Time { return time.Now().Add(-d) }
		for want, times := range map[string]func() (own, trace time.Time){
			"a survivor: " + outage:       func() (_, _ time.Time) { return ago(time.Minute), ago(57 * time.Second) },
			"after a restart: " + outage:  func() (_, _ time.Time) { return time.Time{}, ago(time.Minute) },
			"only this one was cut off: ": func() (_, _ time.Time) { return ago(time.Hour), ago(time.Second) },
			"a quick election: ":          func() (_, _ time.Time) { return ago(time.Second), time.Time{} },
			"a new fleet: ":               func() (_, _ time.Time) { return },
		} {
			n := newNight(t)
			own, trace := times()
			n.led, n.LastLed = own, func(context.Context, time.Time) (time.Time, error) { return trace, nil }
			n.recordLeaderless(t.Context(), n.now)
			_, want, _ = strings.Cut(want, ": ")
			n.recorded(api.EventFinding, want)
		}
	})
}

func TestRepeatedCrashReportIsOneEvent(t *testing.T) {
	n := newNight(t)
	for _, after := range []time.Duration{0, 0, time.Second} {
		if err := n.crashed(t.Context(), envtest.Servers[1], api.Event{Time: n.now.Add(after), Detail: "SIGKILL"}); err != nil {
			t.Fatal(err)
		}
	}
	n.recorded(api.EventCrash, "0s crashed SIGKILL; 1s crashed SIGKILL")
}

func TestOwnKillIsNotCalledACrash(t *testing.T) {
	n := newNight(t)
	if err := n.crashed(t.Context(), envtest.Servers[1], api.Event{Time: n.now, Outcome: "killed", Detail: "SIGKILL, by zero"}); err != nil {
		t.Fatal(err)
	}
	n.recorded(api.EventCrash, "0s killed SIGKILL, by zero")
}
