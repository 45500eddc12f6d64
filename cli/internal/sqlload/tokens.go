package sqlload

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// token is a word, a quoted text or a sign. The zero value stands for the end of the statement.
type token struct {
	raw   string
	from  int
	depth int // of the parentheses around it
}

func (t token) to() int { return t.from + len(t.raw) }

func (t token) is(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(t.raw, word) })
}

var unescape = strings.NewReplacer(`\0`, "\x00", `\n`, "\n", `\r`, "\r", `\t`, "\t", `\Z`, "\x1a", `\\`, `\`, `\'`, `'`, `\"`, `"`, `''`, `'`)

// value returns a name or a string without its quotes.
func (t token) value() string {
	if digits, ok := strings.CutPrefix(t.raw, "0x"); ok {
		if decoded, err := hex.DecodeString(digits); err == nil {
			return string(decoded)
		}
	}
	if len(t.raw) < 2 || !isQuote(t.raw[0]) {
		return t.raw
	}
	quote, inner := t.raw[:1], t.raw[1:len(t.raw)-1]
	if quote == "'" {
		return unescape.Replace(inner)
	}
	return strings.ReplaceAll(inner, quote+quote, quote)
}

// tokens reads a statement only as far as it is asked, because most of a dump is rows. Executable comments count as SQL.
type tokens struct {
	text       string
	mode       sqlquote.Mode
	read       []token
	end, depth int
	executable bool
}

func (s *tokens) has(i int) bool { return s.at(i).raw != "" }

func (s *tokens) at(i int) token {
	for len(s.read) <= i && s.end < len(s.text) {
		s.advance()
	}
	if i < len(s.read) {
		return s.read[i]
	}
	return token{}
}

func (s *tokens) advance() {
	rest, size := s.text[s.end:], 1
	skipped, _ := sqlquote.Comment(rest, &s.executable)
	switch c := rest[0]; {
	case skipped > 0 || c <= ' ':
		s.end += max(skipped, 1)
		return
	case isQuote(c):
		size = quotedSize(rest, s.mode)
	case inWord(c):
		for size < len(rest) && inWord(rest[size]) {
			size++
		}
	case c == ')':
		s.depth--
	}
	s.read = append(s.read, token{rest[:size], s.end, s.depth})
	s.end += size
	if rest[0] == '(' {
		s.depth++
	}
}

func inWord(c byte) bool { return c|0x20-'a' < 26 || c-'0' < 10 || c == '_' || c == '$' || c >= 0x80 }

// skip returns the first index from i on that has none of the words.
func (s *tokens) skip(i int, words ...string) int {
	for s.at(i).is(words...) {
		i++
	}
	return i
}

// find returns the first index from i on that has one of the words outside parentheses, or else the end.
func (s *tokens) find(i int, words ...string) int {
	for s.has(i) && (s.at(i).depth > 0 || !s.at(i).is(words...)) {
		i++
	}
	return i
}

// rows returns the values of an INSERT. NULL is empty.
func (s *tokens) rows() (rows [][]string) {
	var row []string
	for i := s.find(0, "VALUES") + 1; s.has(i); i++ {
		switch t := s.at(i); {
		case t.depth == 0 && t.is(")"):
			rows, row = append(rows, row), nil
		case t.depth != 1 || !s.at(i+1).is(",", ")"):
		case t.is("NULL"):
			row = append(row, "")
		default:
			row = append(row, t.value())
		}
	}
	return rows
}

// edit replaces some bytes of a statement.
type edit struct {
	from, to int
	with     string
}

// edited takes edits in the order of the text.
func (s *tokens) edited(edits ...edit) string {
	text := s.text
	for _, e := range slices.Backward(edits) {
		text = text[:e.from] + e.with + text[e.to:]
	}
	return text
}

func identifier(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// literal means the same under every sql_mode and character set.
func literal(text string) string { return "_utf8mb4 X'" + hex.EncodeToString([]byte(text)) + "'" }
