package phrase

import (
	"slices"
	"strings"
)

// UpToFatalSignal cuts a server's error log after the line that names a fatal signal. The cause stands before that line, and a
// long standard report follows it. A log stays whole if a server has started since.
func UpToFatalSignal(lines []string) []string {
	for i, line := range slices.Backward(lines) {
		switch {
		case strings.Contains(line, " got signal "):
			return lines[:i+1]
		case strings.Contains(line, " as process "):
			return lines
		}
	}
	return lines
}
