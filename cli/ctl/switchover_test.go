package ctl

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/transport/api"
)

// refusingDryRuns refuses a switch to these indexes.
func refusingDryRuns(indexes ...int) handler {
	return func(body []byte) (any, error) {
		var r api.SwitchStartRequest
		err := json.Unmarshal(body, &r)
		found := api.SwitchDryRunAnswer{HostGroup: r.HostGroup, ToIndex: r.ToIndex, To: fmt.Sprint("server ", r.ToIndex), Would: !slices.Contains(indexes, r.ToIndex)}
		if !found.Would {
			found.Code, found.Error = api.PreflightFailed, found.To+" is unfit"
		}
		return found, err
	}
}

func TestSwitchoverChoosesForOldKeepers(t *testing.T) {
	const none = -1
	for _, test := range []struct {
		name    string
		change  func(*api.Group)
		refused []int
		want    int
		say     string
	}{
		{"the first among equals", nil, nil, 1, ""},
		{"the least lag", func(g *api.Group) { g.Datasources[1].LagMS, g.Datasources[2].LagMS = new(int64(2000)), nil }, nil, 3, ""},
		{"the zone before lag", func(g *api.Group) {
			g.Detail.Agents[0].Zone, g.Detail.Agents[2].Zone, g.Datasources[2].LagMS = "z", "z", new(int64(1000))
		}, nil, 2, ""},
		{"prefer before the zone", func(g *api.Group) {
			g.Detail.Agents[0].Zone, g.Detail.Agents[2].Zone, g.Detail.Settings.Prefer = "z", "z", []string{"d.example:3306"}
		}, nil, 3, ""},
		{"not never, not an observer", func(g *api.Group) {
			g.Detail.Settings.Never, g.Detail.Settings.Observers = []string{"b.example:3306"}, []string{"c.example:3306"}
		}, nil, 3, ""},
		{"not hands-off", func(g *api.Group) { g.Datasources[1].HandsOff = new(api.Hold) }, nil, 2, ""},
		{"the next that passes", nil, []int{1}, 2, "passed over db2: server 1 is unfit"},
		{"none passes", nil, []int{1, 2, 3}, none, "server 3 is unfit\nzeroctl: the switch would be refused: server 1 is unfit"},
		{"no replica", func(g *api.Group) { g.Datasources = g.Datasources[:1] }, nil, none, "no replica"},
	} {
		f := twoGroups(test.change)
		f.handlers[api.SwitchDryRun] = refusingDryRuns(test.refused...)
		got := run{fake: f}.do("switchover", "shop")
		body := f.sent(api.SwitchStart)
		right := got.code == ExitOK && strings.Contains(body, fmt.Sprintf(`"fromIndex":0,"toIndex":%d,`, test.want))
		if test.want == none {
			right = got.code == ExitRefused && body == ""
		}
		if !right || !strings.Contains(got.err, test.say) {
			t.Errorf("%s: %+v, sent %s", test.name, got, body)
		}
	}
}

func TestSwitchoverTakesDoubtedRowsLast(t *testing.T) {
	for want, doubted := range map[int][]int{3: {2}, 2: {2, 3}} {
		f := twoGroups(nil)
		f.handlers[api.SwitchDryRun] = func(body []byte) (any, error) {
			answer, err := refusingDryRuns(1)(body)
			found := answer.(api.SwitchDryRunAnswer)
			if slices.Contains(doubted, found.ToIndex) {
				found.RowsDoubt = "it has crashed"
			}
			return found, err
		}
		got := run{fake: f}.do("switchover", "shop")
		body, said := f.sent(api.SwitchStart), strings.Contains(got.err, "passed over db3: it has crashed")
		if got.code != ExitOK || !strings.Contains(body, fmt.Sprintf(`"toIndex":%d,`, want)) || said != (want == 3) {
			t.Errorf("doubts of %v: %+v, sent %s", doubted, got, body)
		}
	}
}

// ranks adds the keepers' ranking to dry runs. best is the index of its first replica.
func ranks(dryRuns handler, best int, ranking ...api.SwitchCandidate) handler {
	return func(body []byte) (any, error) {
		named := strings.Replace(string(body), `"toIndex":-1`, fmt.Sprint(`"toIndex":`, best), 1)
		answer, err := dryRuns([]byte(named))
		found := answer.(api.SwitchDryRunAnswer)
		if named != string(body) {
			found.Candidates = ranking
		}
		return found, err
	}
}

func TestSwitchoverFollowsTheKeepers(t *testing.T) {
	cooldownEnds := func(body []byte) (any, error) {
		if strings.Contains(string(body), `"toIndex":3`) {
			return api.SwitchDryRunAnswer{ToIndex: 3, Code: api.TooFrequent, Error: "the next is allowed in 1ms"}, nil
		}
		return refusingDryRuns()(body)
	}
	for _, test := range []struct {
		dryRuns    handler
		sent, says string
	}{
		{refusingDryRuns(), `"toIndex":3`, "passed over db3: it has crashed"},
		{refusingDryRuns(3), `"toIndex":2`, "passed over d.example:3306: server 3 is unfit"},
		{refusingDryRuns(3, 2), "", "passed over db2: it is being stopped"},
		{cooldownEnds, "", "allowed in 1ms"},
	} {
		f := twoGroups(nil)
		f.handlers[api.SwitchDryRun] = ranks(test.dryRuns, 3, api.SwitchCandidate{Address: "d.example:3306"},
			api.SwitchCandidate{Address: "c.example:3306", Drawback: "it has crashed"}, api.SwitchCandidate{Address: "b.example:3306", Excluded: "it is being stopped"})
		got := run{fake: f}.do("switchover", "shop")
		if sent := f.sent(api.SwitchStart); (sent == "") != (test.sent == "") || !strings.Contains(sent, test.sent) || !strings.Contains(got.err, test.says) {
			t.Errorf("sent %q, want %q and %q: %+v", sent, test.sent, test.says, got)
		}
	}
}

func TestSwitchoverWaitsForStatus(t *testing.T) {
	for _, stale := range []time.Duration{0, 3 * command.PollEvery, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			var first time.Time
			f := twoGroups(nil)
			f.handlers[api.ClusterView] = func([]byte) (any, error) {
				if first.IsZero() {
					first = time.Now()
				}
				found := []api.Finding{{Group: "logs", Severity: api.SeverityCritical}, {Group: "shop", Severity: api.SeverityNote}}
				if time.Since(first) < stale {
					found = append(found, api.Finding{Group: "shop", Severity: api.SeverityCritical})
				}
				return api.ClusterViewAnswer{Findings: found}, nil
			}
			got := run{fake: f}.do("switchover", "shop")
			if waited := time.Since(first); got.code != ExitOK || waited != min(stale, 2*time.Second) {
				t.Errorf("with a finding for %v it waited %v: %+v", stale, waited, got)
			}
		})
	}
}

func TestPassingDryRunIsThreeLines(t *testing.T) {
	for _, args := range []string{"switchover shop", "failover shop", "switch start --group shop --to 1"} {
		f := twoGroups(nil)
		got := run{fake: f}.do(append(strings.Fields(args), "--dry-run")...)
		if got.code != ExitOK || strings.Count(got.out, "\n") != 3 || f.sent(api.SwitchStart) != "" {
			t.Errorf("%s: %+v", args, got)
		}
	}
}

// TestFailoverSparesAWorkingPrimary: the keepers may have replaced the dead one before the operator has typed.
func TestFailoverSparesAWorkingPrimary(t *testing.T) {
	for _, test := range []struct {
		name, args string
		change     func(*api.Group, *api.Agent)
		request    string // empty: refused
	}{
		{"it works", "failover shop", nil, ""},
		{"with a candidate", "failover shop --to db2", nil, ""},
		{"it is named", "failover shop --from db1", nil, api.SwitchStart},
		{"a dry run", "failover shop --dry-run", nil, api.SwitchDryRun},
		{"the long form", "switch start shop --failover --reason r", nil, api.SwitchStart},
		{"it is dead", "failover shop", func(_ *api.Group, a *api.Agent) { a.MySQL.Status = 0 }, api.SwitchStart},
		{"its agent is gone", "failover shop", func(_ *api.Group, a *api.Agent) { a.Connected = false }, api.SwitchStart},
		{"its agent is silent", "failover shop", func(_ *api.Group, a *api.Agent) { a.AgeMS = 6000 }, api.SwitchStart},
		{"it is read-only", "failover shop", func(g *api.Group, _ *api.Agent) { g.Datasources[0].ReadOnly = true }, api.SwitchStart},
	} {
		f := twoGroups(func(g *api.Group) {
			primary := &g.Detail.Agents[0]
			primary.Connected, primary.AgeMS, primary.MySQL.Status = true, 100, 1
			if test.change != nil {
				test.change(g, primary)
			}
		})
		got := run{fake: f}.do(strings.Fields(test.args)...)
		right := got.code == ExitOK && f.sent(test.request) != ""
		if test.request == "" {
			right = got.code == ExitRefused && f.sent(api.SwitchStart) == "" && strings.Contains(got.err, "--from db1")
		}
		if !right {
			t.Errorf("%s: %+v", test.name, got)
		}
	}
}
