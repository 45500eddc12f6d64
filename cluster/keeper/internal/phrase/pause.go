package phrase

import (
	"strings"
	"time"
)

const (
	wroteFor      = "clients wrote for the first "
	commitsWaited = "no replica is known to acknowledge commits yet; "
)

// WroteFor is the Note of a step stopping that began to hold writes only after that time.
func WroteFor(length time.Duration, note string) string {
	return wroteFor + length.String() + "; " + note
}

// ParseWroteFor returns the time in a note of WroteFor, and 0 for any other note.
func ParseWroteFor(note string) time.Duration {
	text, found := strings.CutPrefix(note, wroteFor)
	text, _, _ = strings.Cut(text, ";")
	length, err := time.ParseDuration(text)
	if !found || err != nil {
		return 0
	}
	return length
}

// CommitsWaited is the Note of a step recovering whose end is not that of the clients' pause.
func CommitsWaited(note string) string { return commitsWaited + note }

// IsCommitsWaited reports whether CommitsWaited wrote the note.
func IsCommitsWaited(note string) bool { return strings.HasPrefix(note, commitsWaited) }
