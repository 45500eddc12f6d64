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
	got, want := []string{byAgent, byFirstReplica, withdrawnPrefix}, []string{"agent", "clone_alone", "withdrawn-"}
	if !slices.Equal(got, want) {
		t.Errorf("wrote %q, but the releases wrote %q", got, want)
	}
}
