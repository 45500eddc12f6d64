package core

import "testing"

func TestForgotten(t *testing.T) {
	for _, c := range []struct{ name, candidate, source, want string }{
		{"the same", "0-1-4,0-3-8", "0-1-4,0-3-8", ""},
		{"behind", "0-1-4,0-3-8", "0-1-4,0-3-9", ""},
		{"behind, before a new writer", "0-1-4", "0-1-4,0-3-9", ""},
		{"a clone without history", "0-3-8", "0-1-4,0-3-9", "0-1-4"},
		{"another domain", "0-3-8", "1-1-4,0-3-9", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			candidate, source := must[GTIDState](t)(ParseGTIDState(c.candidate)), must[GTIDState](t)(ParseGTIDState(c.source))
			if got := JoinGTIDs(Forgotten(candidate, source)); got != c.want {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}
