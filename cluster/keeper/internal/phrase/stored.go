package phrase

import (
	"strings"
	"time"
)

const (
	downSince = "down since "
	orEarlier = " or earlier"
)

// DownSince ends the Detail of the check in which a failover records the start of its outage. dated is false if the outage
// may have begun earlier. A field would need a feature level, and a failover must work at every level.
func DownSince(since time.Time, dated bool) string {
	text := downSince + since.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
	if !dated {
		text += orEarlier
	}
	return text
}

// ParseDownSince reads a Detail that ends with DownSince.
func ParseDownSince(detail string) (since time.Time, dated, ok bool) {
	_, text, _ := strings.Cut(detail, downSince)
	text, vague := strings.CutSuffix(text, orEarlier)
	since, err := time.Parse(time.RFC3339Nano, text)
	return since, !vague, err == nil
}

// Chosen is the Detail of the check that records a failover's choice of the new primary.
func Chosen(address, why string) string { return address + ": " + why }

// ParseChosen returns the reason, if detail records the choice of the server at address.
func ParseChosen(detail, address string) (why string, ok bool) {
	return strings.CutPrefix(detail, Chosen(address, ""))
}

// Unchecked is the Note of a proxy that has stopped writes without a complete confirmed position.
func Unchecked(why string) string { return "unchecked: " + why }

// ParseUnchecked returns the reason, if Unchecked wrote the note.
func ParseUnchecked(note string) (why string, ok bool) { return strings.CutPrefix(note, Unchecked("")) }

// CleanStop is the RequestedBy of a switchover before a clean stop. An agent can request no other switch.
func CleanStop(agent string) string { return "agent " + agent }

// IsCleanStop reports whether CleanStop wrote a switch's RequestedBy.
func IsCleanStop(requestedBy string) bool { return strings.HasPrefix(requestedBy, CleanStop("")) }

// UndoneWhile is the Error of a rewind that was given up in the given state.
func UndoneWhile(state, why string) string { return "while " + state + ": " + why }

// IsUndoneWhile reports whether a rewind's Error says that it was given up in the given state.
func IsUndoneWhile(text, state string) bool { return strings.HasPrefix(text, UndoneWhile(state, "")) }

// VetoSkipped is the Note of a veto that did not count, so that the next leader decides alike. A hook cannot forge it,
// because the note of every other failure begins with hook.ErrFailed.
func VetoSkipped(failure string) string { return "skipped, because it gave no answer: " + failure }

// IsVetoSkipped reports whether VetoSkipped wrote the note.
func IsVetoSkipped(note string) bool { return strings.HasPrefix(note, VetoSkipped("")) }

// ConfigRefused is the Comment of the configuration that replaces the refused version id.
func ConfigRefused(id string) string { return "a proxy refused " + id }

// IsConfigRefused reports whether ConfigRefused wrote the comment for version id.
func IsConfigRefused(comment, id string) bool { return comment == ConfigRefused(id) }

// IsHostMove reports whether `zeroctl setup --address` wrote a configuration's Comment.
func IsHostMove(comment string) bool {
	return strings.HasPrefix(comment, "host ") && strings.HasSuffix(comment, " moves")
}

// IsAboutIndex reports whether the Detail of a difference in a table's definition names an index. Release 0.6 has stored no
// field that says whether a difference is harmless.
func IsAboutIndex(detail string) bool { return strings.HasPrefix(detail, "index ") }
