package fsm

import "testing"

func TestWhatChecksAFailedPrimary(t *testing.T) {
	const failed, address = 10, "v-a:1"
	without := []Omission{{Name: address}}
	for name, c := range map[string]struct {
		Verification
		want bool
	}{
		"no run":                    {Verification{}, false},
		"a run across the failover": {Verification{Full: VerifyRun{Started: 9}, Complete: 11, Agreed: []Agreement{{address, 9}}}, false},
		"a later run":               {Verification{Full: VerifyRun{Started: 11}}, true},
		"a run without it":          {Verification{Full: VerifyRun{Started: 11, Skipped: without}, Complete: 5}, false},
		"one with it, then without": {Verification{Full: VerifyRun{Started: 13, Skipped: without}, Complete: 12}, true},
		"a rebuild":                 {Verification{Agreed: []Agreement{{address, 11}}}, true},
		"another server's rebuild":  {Verification{Agreed: []Agreement{{"v-b:1", 11}}}, false},
	} {
		if got := c.checkedSince(address, failed); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// recentTables is a chapter of level 20.
func recentTables(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 20})
	}
	r.do(0, &RaiseFeatureLevel{Level: 20})
	r.do(0, &StartVerify{Group: "compared", Run: VerifyRun{By: "me"}})
	v := comparisonsOf(r)
	v.Run.Recent = RecentPass{Servers: []ServerStart{{"v-b:1", 7}}, Started: 9, Cursor: "a key"}
	v.RecentChecks = []RecentCheck{{ServerStart{"v-a:1", 5}, 6}}
	r.do(0, &RecordVerify{v})
	r.do(0, &CancelVerify{Group: "compared", By: "me"})
}

// weighedDifferences is a chapter of level 26.
func weighedDifferences(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 26})
	}
	r.do(0, &RaiseFeatureLevel{Level: 26})
	v := comparisonsOf(r)
	sides := []Side{{Servers: []string{"v-a:1"}}, {Servers: []string{"v-b:1"}, Absent: true}}
	v.Differences = []Difference{{Kind: "rows", Table: "app.t", Sides: sides, Crashed: "v-a:1"}, {Kind: "view", Table: "app.v", Sides: sides, Harmless: true}}
	v.Unlogged = 7
	r.do(0, &RecordVerify{v})
}

func TestCopyOfTheSourceCountsAsARebuild(t *testing.T) {
	r := newRig(t)
	r.newStandby()
	r.do(0, &StartVerify{Group: "sited", Run: VerifyRun{By: "me"}})
	crashed := VerificationOf(r.m.State(), r.sited()).Run.Started - 1
	r.copySource()
	if v := VerificationOf(r.m.State(), r.sited()); !v.checkedSince("sited:1", crashed) {
		t.Errorf("a crash of the replaced data still counts: %+v", v)
	}
}
