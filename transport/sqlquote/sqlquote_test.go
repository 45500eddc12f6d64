package sqlquote

import (
	"strings"
	"testing"
)

// Package sqlcorpus has the well-formed texts, which each reader of SQL runs through these rules.

func TestOpenAndDoubtfulQuotes(t *testing.T) {
	for _, test := range []struct {
		text     string
		mode     Mode
		size     int
		doubtful bool
	}{
		{text: `'`, size: -1}, {text: `'a''`, size: -1}, {text: `'a\`, size: -1}, {text: `"a\"`, size: -1},
		{text: "'\x95\\'", size: -1, doubtful: true},
		{text: "'\x95\\\\' a", size: 5, doubtful: true},
		{text: "'\x95\\n' a", size: 5},
		{text: "'\x95a\\'' a", size: 6},
		{text: "'\x95\\' a", mode: Mode{NoBackslashEscapes: true}, size: 4},
	} {
		if size, doubtful := Quoted(test.text, test.mode); size != test.size || doubtful != test.doubtful {
			t.Errorf("Quoted(%q) = %d, %t, want %d, %t", test.text, size, doubtful, test.size, test.doubtful)
		}
	}
}

func TestBrokenComments(t *testing.T) {
	for text, want := range map[string]int{"/*": 2, "/*/": 3, "/* a *": 6, "/*!50000 a": 8} {
		if size, broken := Comment(text, new(true)); size != want || !broken {
			t.Errorf("Comment(%q) in an executable comment = %d, %t, want %d, true", text, size, broken, want)
		}
	}
}

func TestNoAllocation(t *testing.T) {
	text := []byte("'/*" + strings.Repeat("a", 100) + "*/'")
	if n := testing.AllocsPerRun(10, func() {
		var executable bool
		Quoted(text, Mode{})
		Comment(text[1:], &executable)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
