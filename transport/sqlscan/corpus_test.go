package sqlscan

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/sqlcorpus"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

func TestIsMatchesEverythingButQuotedText(t *testing.T) {
	s := New("on = 1 'on' `on`", sqlquote.Mode{})
	for _, c := range []struct {
		word string
		want bool
	}{{"ON", true}, {"=", true}, {"1", true}, {"ON", false}, {"ON", false}, {"", true}} {
		if token := s.Next(); token.Is(c.word) != c.want {
			t.Errorf("%q is %q: want %v", token.Text, c.word, c.want)
		}
	}
}

func FuzzQuoting(f *testing.F) {
	sqlcorpus.Fuzz(f, func(text string, mode sqlcorpus.Mode) (tokens string) {
		s := New(text, sqlquote.Mode(mode))
		for t := s.Next(); t.Kind != End; t = s.Next() {
			if t.Kind == String {
				t.Text = "?"
			}
			tokens += t.Text
		}
		return tokens
	})
}
