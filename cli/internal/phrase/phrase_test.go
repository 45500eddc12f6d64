package phrase

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// The texts are those of the releases. Never change one: stored records and older keepers have it.
func TestReleasedSpellings(t *testing.T) {
	if got, want := HostLost("db2"), "host db2 is lost"; got != want {
		t.Errorf("wrote %q, but the releases wrote %q", got, want)
	}
	if HostJoins("db2") != "host db2 joins" || HostMoves("db2") != "host db2 moves" {
		t.Errorf("wrote %q and %q, unlike the releases", HostJoins("db2"), HostMoves("db2"))
	}
	for _, c := range []struct {
		text  string
		other string // a similar text that means something else
		reads func(string) bool
	}{
		{"host db2 is lost", "host db2 leaves", IsHostLost},
		{"version 7 removes user app", "version 70 removes user app", func(s string) bool { return IsRemoval(s, "7") }},
		{"skipped: operator", "skipped: config", OperatorSkipsVote},
		{"spare keeper", "second proxy", func(s string) bool { return IsSpareKeeper(api.Protection{Name: s}) }},
		{"archive", "full backup", func(s string) bool { return IsArchiveOn(api.Protection{Name: s}) }},
		{"off", "archive-gap", func(s string) bool { return !IsArchiveOn(api.Protection{Name: "archive", Why: s}) }},
	} {
		if !c.reads(c.text) {
			t.Errorf("%q is not understood", c.text)
		}
		if c.reads(c.other) {
			t.Errorf("%q is taken for %q", c.other, c.text)
		}
	}
}
