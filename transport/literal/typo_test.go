package literal

import (
	"strings"
	"testing"
)

func TestClosest(t *testing.T) {
	long := strings.Repeat("x", maxWord)
	known := []string{"listen", "list", "lost", "keepers", long}
	for word, want := range map[string]string{
		"keeper": "keepers", "kepeers": "keepers", "listn": "listen", "last": "list", "lost": "lost", "keep": "", "": "", long + "x": "",
	} {
		if got := Closest(word, known); got != want {
			t.Errorf("%q: %q, want %q", word, got, want)
		}
	}
}
