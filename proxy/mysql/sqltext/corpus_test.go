package sqltext

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/sqlcorpus"
)

func FuzzQuoting(f *testing.F) {
	sqlcorpus.Fuzz(f, func(text string, mode sqlcorpus.Mode) (tokens string) {
		l := lexer{text: []byte(text), mode: Mode{ANSIQuotes: mode.ANSIQuotes, NoBackslashEscapes: mode.NoBackslashEscapes}}
		for t := l.next(); t.kind != tokEnd; t = l.next() {
			if t.kind == tokString {
				tokens += "?"
			} else {
				tokens += text[t.start:t.end]
			}
		}
		return tokens
	})
}
