package keeper

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// briefly describes the findings of a view that are no notes as "kind subject: commands".
func briefly(view api.ClusterViewAnswer) (list []string) {
	for _, f := range view.Findings {
		if f.Severity != api.SeverityNote {
			text := f.Kind + " " + f.Subject
			for _, c := range f.Commands {
				text += ": " + strings.TrimSpace(c.On+" "+c.Shell+c.SQL)
			}
			list = append(list, text)
		}
	}
	return list
}

// TestFindingsOfHeartbeats: each state makes exactly its findings, in a group without auto_failover.
func TestFindingsOfHeartbeats(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		f.settled()
		type beat = api.AgentHeartbeatRequest
		for _, c := range []struct {
			name  string
			agent int
			says  func(*beat)
			want  []string
		}{
			{"a little lag", 1, func(b *beat) { b.Source, b.LagMS = db0, 10_000 }, nil},
			{"lag", 1, func(b *beat) { b.Source, b.LagMS = db0, 36_000 }, []string{"replica-lag " + db1}},
			{"a delay", 1, func(b *beat) { b.Source, b.LagMS, b.DelayS = db0, 3_605_000, 3600 }, nil},
			{"lag beyond a delay", 1, func(b *beat) { b.Source, b.LagMS, b.DelayS = db0, 3_636_000, 3600 }, []string{"replica-lag " + db1}},
			{"a running archive", 2, func(b *beat) { b.Archive.AgeMS = new(int64(1500)) }, nil},
			{"a dead archive", 2, func(b *beat) { b.Archive.AgeMS = new(int64(75_000)) }, []string{"archive-behind " + db2}},
			{"a gap", 0, func(b *beat) { b.Archive.Gap = "after 0-1-5" }, []string{"archive-gap orders: zeroctl backup create orders"}},
			{"a failed expiry", 2, func(b *beat) { b.Archive.Expiry = "denied" }, []string{"expiry-failed " + db2}},
			{"no storage", 0, func(b *beat) { b.Archive.Unread = "not mounted" }, []string{"archive-unreadable orders"}},
			{"no recent backup", 0, func(b *beat) { b.Archive.OverdueMS = 1 }, []string{"backup-overdue orders: zeroctl backup create orders"}},
			{"a drill that passed", 1, func(b *beat) { b.Archive.Drills = api.Drills{Scheduled: true, EndedMS: 2, ProvenMS: 1} }, nil},
			{"a failed drill", 1, func(b *beat) { b.Archive.Drills = api.Drills{Scheduled: true, Error: "damaged"} }, []string{"drill-failed orders"}},
			{"no recent drill", 1, func(b *beat) { b.Archive.Drills = api.Drills{Scheduled: true, OverdueMS: 1} }, []string{"drill-overdue orders"}},
			{"no key for a drill", 1, func(b *beat) { b.Archive.Drills = api.Drills{Scheduled: true, Unable: "no key"} }, []string{"drill-impossible orders"}},
			{"a released agent", 0, func(b *beat) { b.Version = "e8d12b4" }, []string{"agent-outdated " + db0}},
			{"its alarm", 1, func(b *beat) { b.Alarm = "on fire" }, []string{"agent-alarm " + db1}},
			{"a note", 1, func(b *beat) { b.Findings = []api.Finding{{Kind: "newer", Severity: api.SeverityNote, Text: "t"}} }, nil},
			{"a newer kind, twice", 1, func(b *beat) {
				one := api.Finding{Kind: "newer", Subject: db0, Text: "t"}
				b.Alarm, b.Findings = "t; t", []api.Finding{one.With(api.RemedyCommand{SQL: "DO 1"}), one}
			}, []string{"newer " + db1 + ": " + db1 + " DO 1"}},
			{"an obstacle to an operator's failover", 1, func(b *beat) { b.Forgot = true }, []string{"failover-obstacle orders"}},
		} {
			a := f.agents[c.agent]
			var before func(*beat)
			a.set(func(a *actor) { before, a.says = a.says, c.says })
			a.beat()
			var view api.ClusterViewAnswer
			f.must(api.ClusterView, struct{}{}, &view)
			if got := briefly(view); !slices.Equal(got, c.want) || len(view.Problems) != len(c.want) {
				t.Errorf("%s: %q, want %q; problems %q", c.name, got, c.want, view.Problems)
			}
			a.set(func(a *actor) { a.says = before })
			a.beat()
		}

		f.proxies[0].set(func(a *actor) {
			refused := map[string]string{"web": "1045"}
			a.users = &api.UserLogins{Users: 1, Refused: map[string]map[string]string{db0: refused, db1: refused, db2: refused}}
		})
		f.proxies[0].beat()
		var view api.ClusterViewAnswer
		f.must(api.ClusterView, struct{}{}, &view)
		if !slices.Equal(briefly(view), []string{"user-refused orders"}) {
			t.Errorf("a user whom all servers refuse: %q", view.Problems)
		}
	})
}

// TestFindingsNeedEvidence: neither a follower nor a leader that has heard no agent calls a group healthy.
func TestFindingsNeedEvidence(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 3, plainDocument, tuning{})
		leader := f.leader()
		follower := f.members[(slices.Index(f.members, leader)+1)%3]
		resp, err := f.op.CallAt(within(t), follower.address, api.ClusterView, wire.Meta{{Key: api.MetaConsistency, Value: "stale"}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		var view api.ClusterViewAnswer
		if err := json.Unmarshal(resp.Data, &view); err != nil || f.leader() != follower && !slices.Contains(briefly(view), "status-unknown cluster") {
			t.Errorf("a follower finds %q, %v", view.Problems, err)
		}
		f.leader().keeper.Load().fleet.Presence.Reset()
		view = api.ClusterViewAnswer{}
		f.must(api.ClusterView, struct{}{}, &view)
		if !slices.Contains(briefly(view), "agent-silent "+db0) {
			t.Errorf("a leader without heartbeats finds %q", view.Problems)
		}
	})
}

// TestLeaselessProxyReachesHook: a proxy whose heartbeats arrive, and whose leases do not, is reported to a hook.
func TestLeaselessProxyReachesHook(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		e := newWebhookServer(t)
		f := world(t, 1, plainDocument, tuning{config: func(c *Config) {
			c.Lease, c.Hooks = time.Second, []hook.Spec{{Name: "pager", On: []string{hook.FindingRaised}, URL: e.url}}
		}})
		f.proxies[0].set(func(a *actor) { a.leaseless = []string{"orders"} })
		eventually(t, "the hook learns of the proxy", func() bool {
			for _, a := range slices.Concat(f.agents, f.proxies) {
				a.beat()
			}
			e.mu.Lock()
			defer e.mu.Unlock()
			return slices.ContainsFunc(e.heard, func(e hook.Event) bool {
				return e.Finding.Kind == "proxy-leaseless" && e.Group == "orders" && strings.Contains(e.Finding.Text, "passes p1,")
			})
		})
	})
}
