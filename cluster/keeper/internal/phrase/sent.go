package phrase

import (
	"regexp"
	"strings"
)

// The other end of each text here is in another layer, which could share code only through a public name.
// TestPhrasesBetweenPrograms in jepsen lists both ends.

// OperatorSkipsVote is the VoteRule of an operator's switch. The console reads it.
const OperatorSkipsVote = "skipped: operator"

// SpareKeeper is the Name of the protection that zeroctl and the console withdraw while too many keepers are down.
const SpareKeeper = "spare keeper"

// Archive is the Name of the protection by the archive, and Off the Why of a protection that is not configured.
// zeroctl setup reads both.
const (
	Archive = "archive"
	Off     = "off"
)

// Removal is the warning of a push that version id removes something. zeroctl hides it if its command asked for the removal.
func Removal(id, what string) string { return "version " + id + " " + what }

// AdvisesRebuild reports whether an agent's remedy for replication-broken advises to rebuild the server. The finding's
// commands do not tell, because an agent that cannot clone gives none.
func AdvisesRebuild(remedy string) bool { return strings.Contains(remedy, "rebuild") }

var timeZone = regexp.MustCompile(`^UTC (-?\d\d:\d\d):00, in July (-?\d\d:\d\d):00$`)

// ParseTimeZone returns the offsets from UTC in an agent's value of fit.TimeZone, such as "01:00" or "-05:00".
func ParseTimeZone(value string) (january, july string, ok bool) {
	m := timeZone.FindStringSubmatch(value)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}
