package digest

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/sqlcorpus"
)

func FuzzQuoting(f *testing.F) {
	sqlcorpus.Fuzz(f, func(text string, mode sqlcorpus.Mode) (tokens string) {
		return shape(text, Mode{AnsiQuotes: mode.ANSIQuotes, NoBackslash: mode.NoBackslashEscapes})
	})
}
