package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestVerifyExitsWithZeroOnlyIfAllIsEqual(t *testing.T) {
	type known = api.Verification
	unchanged, onlySome := func(*known) {}, func(v *known) { v.Run.Only, v.Summary.Result = []string{"shop"}, "" }
	differs := func(v *known) {
		v.Differences = []api.StandingDifference{{Kind: api.DifferentRows, Table: "shop.t", Key: "id", From: "3", To: "9"}}
	}
	for _, c := range []struct {
		flags  string
		change func(*known)
		code   int
		says   string
	}{
		{"", unchanged, ExitOK, "No difference"},
		{"--only shop", onlySome, ExitOK, "Compared shop"},
		{"--last", onlySome, ExitUnhealthy, "no comparison has gone through all tables"},
		{"--last", func(v *known) { v.Summary.Result = api.VerifyIncomplete }, ExitUnhealthy, "not everything"},
		{"--follow", func(v *known) { *v = known{} }, ExitUnhealthy, "no comparison"},
		{"--follow", differs, ExitUnhealthy, "shop.t differ, with id from 3 to 9"},
		{"--follow -o json", differs, ExitUnhealthy, `"shop.t"`},
		{"--follow", func(v *known) { v.Run.Skipped = []api.SkippedServer{{Address: "db3:1"}} }, ExitUnhealthy, "not compared: server db3:1"},
		{"--follow", func(v *known) { v.Run.Uncompared = []api.Uncompared{{Table: "shop.m"}} }, ExitUnhealthy, "not compared: shop.m"},
		{"--follow", func(v *known) { v.Run.State = api.TaskCancelled }, ExitFailed, "did not finish"},
		{"", func(v *known) { v.Run.ID = "other" }, ExitFailed, "another comparison"},
		{"--cancel", unchanged, ExitOK, "cancelled"},
		{"--last --only shop", unchanged, ExitUsage, "no other flag"},
	} {
		open := known{HostGroup: "orders", Run: &api.VerifyRun{ID: "r", State: api.TaskRunning}}
		end := known{HostGroup: "orders", Run: &api.VerifyRun{ID: "r", State: api.TaskDone}, Summary: api.VerifySummary{Result: api.VerifyEqual}}
		c.change(&end)
		f := &fake{handlers: map[string]handler{api.VerifyStart: say(open), api.VerifyShow: say(end), api.VerifyCancel: say(end)}}
		if got := f.run("group verify orders " + c.flags); got.code != c.code || !strings.Contains(got.out+got.err, c.says) {
			t.Errorf("%q: want exit %d and %q, got exit %d:\n%s%s", c.flags, c.code, c.says, got.code, got.out, got.err)
		}
	}
}
