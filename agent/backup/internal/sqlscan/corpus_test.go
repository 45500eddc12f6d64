package sqlscan

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/sqlcorpus"
)

func FuzzQuoting(f *testing.F) {
	sqlcorpus.Fuzz(f, func(text string, mode sqlcorpus.Mode) (tokens string) {
		s := New(text, Mode(mode))
		for t := s.Next(); t.Kind != End; t = s.Next() {
			if t.Kind == String {
				t.Text = "?"
			}
			tokens += t.Text
		}
		return tokens
	})
}
