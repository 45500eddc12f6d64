package typos

import (
	"os"
	"strings"
	"sync"
	"sync/atomic"
)

// TrailingSpace is the warning about a secret's file.
const TrailingSpace = "a secret ends in a space or a tab, which counts as part of it"

type listener struct {
	warn   func(path string)
	warned sync.Map // by path
}

var spaces atomic.Pointer[listener]

// WarnOfSpaces sets the function of this process that [ReadSecret] calls, once for each file.
func WarnOfSpaces(warn func(path string)) { spaces.Store(&listener{warn: warn}) }

// ReadSecret reads a file with one secret, or with a table of them, and warns if a secret ends in a space or a tab.
func ReadSecret(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if l := spaces.Load(); l != nil && endsInSpace(string(content)) {
		if _, warned := l.warned.LoadOrStore(path, true); !warned {
			l.warn(path)
		}
	}
	return content, err
}

func endsInSpace(content string) bool {
	table := strings.Contains(strings.TrimRight(content, "\r\n"), "\n")
	for line := range strings.Lines(content) {
		if text := strings.TrimSpace(line); table && (text == "" || text[0] == '#') {
			continue
		}
		if line = strings.TrimRight(line, "\r\n"); line != strings.TrimRight(line, " \t") {
			return true
		}
	}
	return false
}
