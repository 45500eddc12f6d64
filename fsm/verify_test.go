package fsm

import (
	"slices"
	"testing"
)

// drifted starts a run that finds v-c:1 outvoted.
func drifted(r *rig) {
	r.do(0, &RaiseFeatureLevel{Level: ChecksLevel})
	spec := group("compared", "v-a:1", "v-b:1", "v-c:1")
	spec.Settings.VerifyEvery = 1e12
	r.do(0, &PublishConfig{Cluster: "compared", ConfigID: "1.0.0", Content: []byte("1"), Groups: []GroupSpec{spec}})
	r.do(0, &StartVerify{Group: "compared", Run: VerifyRun{By: "me"}})
	v := comparisonsOf(r)
	v.Differences = []Difference{{Kind: "rows", Table: "shop.orders", Sides: []Side{{Servers: []string{"v-a:1", "v-b:1"}}, {Servers: []string{"v-c:1"}}}, Drifted: []string{"v-c:1"}}}
	r.do(0, &RecordVerify{v})
}

func comparisonsOf(r *rig) Verification {
	return VerificationOf(r.m.State(), r.m.State().Group("compared"))
}

func reportClone(r *rig, address, donor string, states ...string) {
	for _, state := range states {
		r.do(0, &RecordTask{Group: "compared", Key: TaskKey{address, TaskClone, donor}, Donor: donor, Reported: true, Outcome: Outcome{State: state}})
	}
}

// comparisons is a chapter of level 16.
func comparisons(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: ChecksLevel})
	}
	drifted(r)
	r.do(CodeTaskInProgress, &StartVerify{Group: "compared"})
	r.do(0, &CancelVerify{Group: "compared", By: "me"})
	r.do(CodeConflict, &CancelVerify{Group: "compared", By: "me"})
	reportClone(r, "v-b:1", "v-a:1", TaskRunning, TaskDone)
	r.do(0, &ForgetDrift{Group: "compared", Address: "v-b:1"})
}

func TestWhatEndsDrift(t *testing.T) {
	for name, c := range map[string]struct {
		act  func(*rig)
		ends bool
	}{
		"a clone":                {func(r *rig) { reportClone(r, "v-c:1", "v-b:1", TaskRunning, TaskDone) }, true},
		"a repair":               {func(r *rig) { r.do(0, &ForgetDrift{"compared", "v-c:1"}) }, true},
		"a failed clone":         {func(r *rig) { reportClone(r, "v-c:1", "v-b:1", TaskRunning, TaskFailed) }, false},
		"a clone of unknown age": {func(r *rig) { reportClone(r, "v-c:1", "v-b:1", TaskDone) }, false},
		"another server's clone": {func(r *rig) { reportClone(r, "v-b:1", "v-a:1", TaskRunning, TaskDone) }, false},
		"a cancelled run":        {func(r *rig) { r.do(0, &CancelVerify{Group: "compared"}) }, false},
	} {
		r := newRig(t)
		drifted(r)
		before := comparisonsOf(r)
		c.act(r)
		if got := Drift(r.m.State(), "v-c:1"); (got == "") != c.ends || Drift(r.m.State(), "v-b:1") != "" {
			t.Errorf("after %s the drift is %q", name, got)
		}
		if c.ends {
			r.do(CodeStaleGeneration, &RecordVerify{before})
		}
	}
}

func TestACloneInheritsItsDonorsDrift(t *testing.T) {
	r := newRig(t)
	drifted(r)
	reportClone(r, "v-b:1", "v-c:1", TaskRunning, TaskDone)
	if got := Drift(r.m.State(), "v-b:1"); got != "shop.orders differs from the other servers" {
		t.Errorf("the copy's drift is %q", got)
	}
}

func TestCopiesStayRelatedWhenTheirDonorIsRebuilt(t *testing.T) {
	v, g := Verification{}, &HostGroup{Datasources: []string{"a", "b", "c"}}
	for _, c := range []Copy{{"b", "a", 1}, {"c", "b", 2}, {"b", "c", 3}} {
		v.noteCopy(g, c)
	}
	if want := []Copy{{"c", "a", 1}, {"b", "c", 3}}; !slices.Equal(v.Copies, want) {
		t.Errorf("got %v, want %v", v.Copies, want)
	}
}

func TestARewindEndsDriftAndTheRun(t *testing.T) {
	r := rewindRig(t, RewindSwapping)
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: ChecksLevel})
	r.do(0, &RaiseFeatureLevel{Level: ChecksLevel})
	replica := r.rewound().Datasources[1]
	r.do(0, &RecordVerify{Verification{Group: "g9", Run: VerifyRun{State: TaskRunning}, Differences: []Difference{{Drifted: []string{replica}}}}})
	before := Drift(r.m.State(), replica)
	r.stepRewind(0, RewindCommitting)
	if v := VerificationOf(r.m.State(), r.rewound()); before == "" || Drift(r.m.State(), replica) != "" || v.Run.State != TaskCancelled {
		t.Errorf("before the commit %q, and then %+v", before, v)
	}
}
