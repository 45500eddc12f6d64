package ctl

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/switches"
	"github.com/zerokeeper/zero/transport/api"
)

// rollingGroup plays the keepers of the primary a, the replicas b and c, and the server x that is out of zero's hands.
type rollingGroup struct {
	servers []api.RestartServer
	broken  string   // does not start again
	deeds   []string // restarts and switches
}

func newRollingGroup() *rollingGroup {
	return &rollingGroup{servers: []api.RestartServer{
		{Address: "a", Primary: true, UptimeS: 9999}, {Address: "b", UptimeS: 9999}, {Address: "c", UptimeS: 9999}, {Address: "x", HandsOff: true},
	}}
}

func (g *rollingGroup) do(args ...string) outcome {
	group := api.Group{Name: "orders", Detail: &api.GroupDetail{}}
	for i, s := range g.servers {
		group.Datasources = append(group.Datasources, api.GroupMember{Index: i, Address: s.Address})
	}
	return run{fake: &fake{handlers: map[string]handler{
		api.GroupList:    say(api.GroupListAnswer{Groups: []api.Group{group}}),
		api.SwitchDryRun: ranks(refusingDryRuns(), 2, api.SwitchCandidate{Address: "c"}, api.SwitchCandidate{Address: "b"}),
		api.SwitchShow:   say(api.Switch{ID: "orders-1", State: switches.StateDone, To: "c"}),
		api.RestartPlan:  func([]byte) (any, error) { return api.RestartPlanAnswer{Servers: g.servers}, nil },
		api.RestartStart: func(body []byte) (any, error) {
			var r api.RestartStartRequest
			err := json.Unmarshal(body, &r)
			s := &g.servers[strings.Index("abcx", r.Address)]
			s.Restart = (&api.TaskReport{ID: r.ID, State: api.TaskDone})
			s.UptimeS = 1
			if r.Address == g.broken {
				s.Restart.State, s.Restart.Error, s.UptimeS = api.TaskFailed, "unknown variable", 9999
			}
			g.deeds = append(g.deeds, r.Address)
			return nil, err
		},
		api.SwitchStart: func(body []byte) (any, error) {
			var r api.SwitchStartRequest
			err := json.Unmarshal(body, &r)
			g.servers[0].Primary, g.servers[r.ToIndex].Primary = false, true
			g.deeds = append(g.deeds, "to-"+g.servers[r.ToIndex].Address)
			if r.AcceptDifferences {
				g.deeds = append(g.deeds, "accepted")
			}
			return api.SwitchStarted{ID: "orders-1"}, err
		},
	}}}.do(append([]string{"group", "restart", "orders"}, args...)...)
}

func TestGroupRestartOfAServerThatDoesNotRejoin(t *testing.T) {
	for rebuild, want := range map[string]string{"errant": "cannot rejoin without a rebuild", "": "--wait ran out"} {
		g := newRollingGroup()
		g.servers[1].Unsettled, g.servers[1].Rebuild = "b does not replicate", rebuild
		if got := g.do("--wait", "1ns"); got.code != ExitFailed || !strings.Contains(got.err, want) || strings.Contains(got.err, "--timeout") {
			t.Errorf("want %q: %+v", want, got)
		}
	}
}

func TestGroupRestart(t *testing.T) {
	want := func(g *rollingGroup, got outcome, code int, deeds string, parts ...string) {
		t.Helper()
		if done := strings.Join(g.deeds, " "); got.code != code || done != deeds {
			t.Errorf("did %q, want %q: %+v", done, deeds, got)
		}
		for _, part := range parts {
			if !strings.Contains(got.out+got.err, part) {
				t.Errorf("no %q in %+v", part, got)
			}
		}
	}
	g := newRollingGroup()
	want(g, g.do("--dry-run"), ExitOK, "", "in this order: b, c, a")
	want(g, g.do(), ExitOK, "b c to-c a", "x is skipped", "The primary is c")

	g = newRollingGroup()
	want(g, g.do("--accept-differences"), ExitOK, "b c to-c accepted a")

	g = newRollingGroup()
	g.broken = "c"
	want(g, g.do(), ExitFailed, "b c", "unknown variable", "Stopped at c. Restarted: b. Left: c, a.", "--since 2026-03-01T02:03:04Z")
	g.broken, g.deeds = "", nil
	want(g, g.do("--since", "2026-03-01T02:00:00Z"), ExitOK, "c to-c a", "b is skipped")

	g = newRollingGroup()
	g.servers[0].Unable, g.servers[2].Last = "the agent of a is too old", "only c acknowledges"
	want(g, g.do(), ExitRefused, "", "nothing was restarted", "too old", "--allow-last-replica")
	g.servers[0].Unable = ""
	want(g, g.do("--allow-last-replica"), ExitOK, "b c to-c a", "only c acknowledges")
}
