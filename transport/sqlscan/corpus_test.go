package sqlscan

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/sqlcorpus"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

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
