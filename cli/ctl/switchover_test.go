package ctl

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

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

func TestSwitchoverChooses(t *testing.T) {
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
		{"the next that passes", nil, []int{1}, 2, "passed over server 1: server 1 is unfit"},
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

func TestPassingDryRunIsThreeLines(t *testing.T) {
	for _, args := range []string{"switchover shop", "failover shop", "switch start --group shop --to 1"} {
		f := twoGroups(nil)
		got := run{fake: f}.do(append(strings.Fields(args), "--dry-run")...)
		if got.code != ExitOK || strings.Count(got.out, "\n") != 3 || f.sent(api.SwitchStart) != "" {
			t.Errorf("%s: %+v", args, got)
		}
	}
}
