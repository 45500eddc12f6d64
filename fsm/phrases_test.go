package fsm

import (
	"slices"
	"testing"
)

// Stored rows have these texts. Never change one.
func TestReleasedSpellings(t *testing.T) {
	const thawed = "by alice in generation 11, primary db2:3306: lost in generation 12"
	thaw := &ThawGroup{By: "alice", Primary: "db2:3306", Reason: "lost in generation 12"}
	if got := thaw.describe(11); got != thawed {
		t.Errorf("wrote %q, but the releases wrote %q", got, thawed)
	}
	for committed, want := range map[uint64]bool{1: false, 11: true, 12: false} {
		if g := (&HostGroup{Thawed: thawed, Committed: committed}); g.NamedByOperator() != want {
			t.Errorf("committed in generation %d: NamedByOperator is not %t", committed, want)
		}
	}
	run := VerifyRun{Skipped: []Omission{{Name: "db2", Reason: "it was rebuilt during the comparison"}, {Name: "db3", Reason: "it is down"}}}
	if rebuiltMeanwhile("db2") != run.Skipped[0] || !run.skipsRebuilt("db2") || run.skipsRebuilt("db3") {
		t.Errorf("wrote %+v; of the released %+v, only the first was rebuilt", rebuiltMeanwhile("db2"), run.Skipped)
	}
	got, want := []string{byAgent, byFirstReplica, withdrawnPrefix}, []string{"agent", "clone_alone", "withdrawn-"}
	if !slices.Equal(got, want) {
		t.Errorf("wrote %q, but the releases wrote %q", got, want)
	}
}
