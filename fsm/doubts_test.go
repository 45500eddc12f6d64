package fsm

import (
	"slices"
	"testing"
)

func TestADoubtOutlastsTheDrift(t *testing.T) {
	r := newRig(t)
	drifted(r)
	found := comparisonsOf(r).Differences
	reportClone(r, "v-c:1", "v-b:1", TaskRunning, TaskDone)
	v := comparisonsOf(r)
	rebuilt := v.Copies[0].At
	if !v.Doubted("v-c:1", 1) || v.Doubted("v-c:1", rebuilt+1) || v.Doubted("v-b:1", 1) {
		t.Fatalf("after the clone: %+v", v.Doubts)
	}
	v.Full = VerifyRun{ID: "clean", Started: rebuilt + 1, Servers: []ServerStart{{Address: "v-b:1"}, {Address: "v-c:1"}}, Skipped: []Omission{{Name: "v-c:1"}}}
	r.do(0, &RecordVerify{v})
	v = comparisonsOf(r)
	disputed := Difference{Sides: []Side{{Servers: []string{"v-a:1"}}, {Servers: []string{"v-b:1"}}}}
	v.Differences, v.Doubts = append(slices.Clone(found), disputed), nil
	r.do(0, &RecordVerify{v})
	if got, want := comparisonsOf(r).Doubts, []Doubt{{"v-c:1", 0, rebuilt}, {"v-b:1", rebuilt + 1, 0}, {"v-c:1", rebuilt, 0}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestARebuiltServerIsNotMissed(t *testing.T) {
	server := ServerStart{Address: "v-c:1", Started: 1}
	for reason, want := range map[string]bool{"it is behind": true, rebuiltMeanwhile("").Reason: false} {
		run := VerifyRun{Servers: []ServerStart{server}, Skipped: []Omission{{Name: server.Address, Reason: reason}}}
		if run.Missed(server) != want || run.Missed(ServerStart{Address: server.Address, Started: 2}) {
			t.Errorf("%s: want missed to be %v, and false after a restart", reason, want)
		}
	}
}
