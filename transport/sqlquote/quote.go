package sqlquote

import (
	"strings"
	"unicode/utf8"
)

// Mode has the parts of sql_mode that change where a quoted text ends.
type Mode struct {
	ANSIQuotes         bool // double quotes enclose a name, not a string
	NoBackslashEscapes bool // a backslash in a string is an ordinary character
}

// IsName reports whether the byte opens a quoted name.
func (m Mode) IsName(quote byte) bool { return quote == '`' || quote == '"' && m.ANSIQuotes }

// Quoted returns the size of the string or name that text begins with, quotes included, or -1 if it is never closed.
// text[0] must be a quote. A doubled quote stands for itself, and only strings have backslash escapes.
//
// doubtful means that the end depends on a backslash after a byte above 127. In big5, cp932, gb18030, gbk and sjis,
// that backslash can be the second byte of a character, as in sjis 0x955C, and then it escapes nothing.
func Quoted[T string | []byte](text T, m Mode) (size int, doubtful bool) {
	quote := text[0]
	escapes := !m.NoBackslashEscapes && !m.IsName(quote)
	for i := 1; i < len(text); i++ {
		switch c := text[i]; {
		case c == quote:
			if i++; at(text, i) != quote {
				return i, doubtful
			}
		case c == '\\' && escapes:
			next := at(text, i+1)
			doubtful = doubtful || text[i-1] >= utf8.RuneSelf && (next == quote || next == '\\')
			i++
		}
	}
	return -1, doubtful
}

// Name writes a name in backticks.
func Name(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// Unquote returns the name that a whole quoted name spells.
func Unquote(quoted string) string {
	quote := quoted[:1]
	return strings.ReplaceAll(quoted[1:len(quoted)-1], quote+quote, quote)
}

// at is text[i], or 0 beyond the end.
func at[T string | []byte](text T, i int) byte {
	if i < len(text) {
		return text[i]
	}
	return 0
}
