package phrase

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// The texts are those of the releases, from the named commit on. Never change one: stored records and older programs have it.
func TestReleasedSpellings(t *testing.T) {
	at := time.Date(2026, 3, 4, 5, 6, 7, 890e6, time.UTC)
	down := func(wantDated bool) func(string) bool {
		return func(text string) bool {
			since, dated, ok := ParseDownSince("no replica hears it; " + text)
			return ok && since.Equal(at) && dated == wantDated
		}
	}
	chosen := func(text string) bool {
		why, ok := ParseChosen(text, "db2:3306")
		return ok && why == "it has the most"
	}
	unchecked := func(text string) bool {
		why, ok := ParseUnchecked(text)
		return ok && why == "it is older"
	}
	for _, c := range []struct {
		release, text, written string
		reads                  func(string) bool
		other                  string // a similar text that means something else
	}{
		{"a4829d8", "db2:3306: it has the most", Chosen("db2:3306", "it has the most"), chosen, "db2:33060: it has the most"},
		{"a4829d8", "a proxy refused 7", ConfigRefused("7"), func(s string) bool { return IsConfigRefused(s, "7") }, "a proxy refused 70"},
		{"60f2ae5", "while swapping: no answer", UndoneWhile(fsm.RewindSwapping, "no answer"),
			func(s string) bool { return IsUndoneWhile(s, fsm.RewindSwapping) }, "while restoring: while swapping: no answer"},
		{"677c246", "down since 2026-03-04T05:06:07.89Z", DownSince(at.Add(time.Microsecond).In(time.FixedZone("", 3600)), true), down(true), "down since noon"},
		{"677c246", "down since 2026-03-04T05:06:07.89Z or earlier", DownSince(at, false), down(false), "down since 2026-03-04T05:06:07.89Z"},
		{"677c246", "unchecked: it is older", Unchecked("it is older"), unchecked, "it is older"},
		{"0.5", "clients wrote for the first 1.5s; done", WroteFor(1500*time.Millisecond, "done"),
			func(s string) bool { return ParseWroteFor(s) == 1500*time.Millisecond }, "1.5s; done"},
		{"0.5", "no replica is known to acknowledge commits yet; done", CommitsWaited("done"), IsCommitsWaited, "done"},
		{"677c246", "agent db1", CleanStop("db1"), IsCleanStop, "operator agent db1"},
		{"677c246", "skipped, because it gave no answer: timeout", VetoSkipped("timeout"), IsVetoSkipped, "failed: skipped, because it gave no answer: timeout"},
	} {
		if c.written != c.text {
			t.Errorf("wrote %q, but %s wrote %q", c.written, c.release, c.text)
		}
		if !c.reads(c.text) {
			t.Errorf("%q of %s is not understood", c.text, c.release)
		}
		if c.reads(c.other) || c.reads("") {
			t.Errorf("%q or an empty text is taken for %q", c.other, c.text)
		}
	}
}

func TestReleasedSpellingsForZeroctl(t *testing.T) {
	got := []string{OperatorSkipsVote, SpareKeeper, Archive, Off, Removal("7", "removes user app")}
	want := []string{"skipped: operator", "spare keeper", "archive", "off", "version 7 removes user app"}
	if !slices.Equal(got, want) {
		t.Errorf("wrote %q, but the releases read %q", got, want)
	}
}

func TestReleasedSpellingsOfAgents(t *testing.T) {
	for remedy, want := range map[string]bool{
		"The server's tables differ from the primary's. Repair them with sql_log_bin=0, or rebuild the server. Do not skip the transaction.": true,

		"Keep this server's data, which may be the only copy of those transactions, and follow the findings about the primary.": false,

		"Fix the quoted error. The agent starts replication again by itself.": false,
	} {
		if AdvisesRebuild(remedy) != want {
			t.Errorf("AdvisesRebuild(%q) is not %t", remedy, want)
		}
	}
	if january, july, ok := ParseTimeZone("UTC -01:00:00, in July 00:00:00"); !ok || january != "-01:00" || july != "00:00" {
		t.Errorf("the offsets are %q and %q, ok %t", january, july, ok)
	}
	if _, _, ok := ParseTimeZone("UTC 00:00:00, in July 00:00:00 or so"); ok {
		t.Error("a value with trailing text is accepted")
	}
}
