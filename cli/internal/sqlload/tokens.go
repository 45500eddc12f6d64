package sqlload

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/sqlscan"
)

// token is a word, a quoted text or a sign. The zero value stands for the end of the statement.
type token struct {
	sqlscan.Token
	depth int // of the parentheses around it
}

var unescape = strings.NewReplacer(`\0`, "\x00", `\n`, "\n", `\r`, "\r", `\t`, "\t", `\Z`, "\x1a", `\\`, `\`, `\'`, `'`, `\"`, `"`, `''`, `'`)

// value returns a name or a string without its quotes.
func (t token) value() string {
	if digits, ok := strings.CutPrefix(t.Text, "0x"); ok {
		if decoded, err := hex.DecodeString(digits); err == nil {
			return string(decoded)
		}
	}
	switch {
	case len(t.Text) < 2 || !isQuote(t.Text[0]):
		return t.Text
	case t.Text[0] == '\'':
		return unescape.Replace(t.Text[1 : len(t.Text)-1])
	}
	return sqlquote.Unquote(t.Text)
}

// tokens reads a statement only as far as it is asked, because most of a dump is rows. Executable comments count as SQL.
type tokens struct {
	text    string
	scanner sqlscan.Scanner
	read    []token
	depth   int
}

func tokensOf(text string, mode sqlquote.Mode) *tokens {
	return &tokens{text: text, scanner: sqlscan.New(text, mode)}
}

func (s *tokens) has(i int) bool { return s.at(i).Kind != sqlscan.End }

func (s *tokens) at(i int) token {
	for len(s.read) <= i {
		t := s.scanner.Next()
		if t.Kind == sqlscan.End {
			return token{}
		}
		if t.Is(")") {
			s.depth--
		}
		s.read = append(s.read, token{t, s.depth})
		if t.Is("(") {
			s.depth++
		}
	}
	return s.read[i]
}

// skip returns the first index from i on that has none of the words.
func (s *tokens) skip(i int, words ...string) int {
	for s.at(i).Is(words...) {
		i++
	}
	return i
}

// find returns the first index from i on that has one of the words outside parentheses, or else the end.
func (s *tokens) find(i int, words ...string) int {
	for s.has(i) && (s.at(i).depth > 0 || !s.at(i).Is(words...)) {
		i++
	}
	return i
}

// rows returns the values of an INSERT. NULL is empty.
func (s *tokens) rows() (rows [][]string) {
	var row []string
	for i := s.find(0, "VALUES") + 1; s.has(i); i++ {
		switch t := s.at(i); {
		case t.depth == 0 && t.Is(")"):
			rows, row = append(rows, row), nil
		case t.depth != 1 || !s.at(i+1).Is(",", ")"):
		case t.Is("NULL"):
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

// literal means the same under every sql_mode and character set.
func literal(text string) string { return "_utf8mb4 X'" + hex.EncodeToString([]byte(text)) + "'" }
