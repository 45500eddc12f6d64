package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/rehearsal"
	"github.com/zerokeeper/zero/transport/api"
)

func tried(of string, errs map[string]string) *api.Rehearsal {
	report := &api.Rehearsal{}
	for address, why := range errs {
		report.Trials = append(report.Trials, api.Trial{Of: of, Address: address, Error: why})
	}
	return report
}

func wantFindings(t *testing.T, name string, list []api.Finding, want, text string) {
	t.Helper()
	var got []string
	for _, f := range list {
		got = append(got, f.Kind+" "+f.Subject)
	}
	if strings.Join(got, ", ") != want || want != "" && !strings.Contains(list[0].Text, text) {
		t.Errorf("%s: %+v, want %q with %q", name, list, want, text)
	}
}

func TestJudgeRoutes(t *testing.T) {
	a, b := rehearsal.Keeper{Name: "a", Address: "a:1", For: settling}, rehearsal.Keeper{Name: "b", Address: "b:1", For: settling}
	back := rehearsal.Keeper{Name: "b", Address: "b:1"}
	cut := tried(api.TrialKeeper, map[string]string{"a:1": "", "b:1": "timeout"})
	for name, test := range map[string]struct {
		keepers    []rehearsal.Keeper
		report     *api.Rehearsal // of each of 20 proxies
		want, text string
	}{
		"all is well":           {[]rehearsal.Keeper{a, b}, tried(api.TrialKeeper, map[string]string{"a:1": "", "b:1": ""}), "", ""},
		"broken routes":         {[]rehearsal.Keeper{a, b}, cut, "keeper-route-broken b", "and 12 others"},
		"a dead keeper":         {[]rehearsal.Keeper{a}, cut, "", ""},
		"a keeper that is back": {[]rehearsal.Keeper{a, back}, cut, "rehearsal-unknown b", "proxy 0"},
		"no trial":              {[]rehearsal.Keeper{a}, &api.Rehearsal{}, "rehearsal-unknown a", "proxy 0"},
		"older daemons":         {[]rehearsal.Keeper{a, b}, nil, "", ""},
	} {
		callers := []caller{{"keeper a", "a:1", tried(api.TrialKeeper, map[string]string{"b:1": ""}), "a"}}
		for i := range 20 {
			callers = append(callers, caller{name: fmt.Sprint("proxy ", i), report: test.report})
		}
		wantFindings(t, name, judgeRoutes(test.keepers, callers), test.want, test.text)
	}
}

func TestJudgeProxy(t *testing.T) {
	for name, test := range map[string]struct {
		report     *api.Rehearsal
		want, text string
	}{
		"all is well":         {tried(api.TrialPeer, map[string]string{"a:1": "", "b:1": "", "down:1": "refused"}), "", ""},
		"a wrong token":       {tried(api.TrialPeer, map[string]string{"a:1": "token", "b:1": "token"}), "lend-refused p1", "a:1, b:1: token"},
		"an untried agent":    {tried(api.TrialPeer, map[string]string{"a:1": ""}), "rehearsal-unknown p1", "b:1"},
		"a proxy that is old": {nil, "rehearsal-missing p1", "too old"},
	} {
		wantFindings(t, name, judgeProxy("p1", test.report, []string{"a:1", "b:1"}), test.want, test.text)
	}
}
