package sqlscan

import (
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// Kind is the class of a token.
type Kind uint8

// The kinds of tokens.
const (
	End    Kind = iota
	Word        // a keyword, or a name without quotes
	Quoted      // a name in quotes
	String
	Number // also hexadecimal and binary
	Symbol // any other byte
)

// Token is a part of the scanned text.
type Token struct {
	Kind Kind
	Text string // with its quotes
	From int    // offset of Text
}

// To returns the offset after the token.
func (t Token) To() int { return t.From + len(t.Text) }

// Is reports whether the token is one of the keywords, numbers or symbols. "" stands for the end, and quoted text is no keyword.
func (t Token) Is(words ...string) bool {
	for _, w := range words {
		if strings.EqualFold(t.Text, w) {
			return true
		}
	}
	return false
}

// Name returns the name that the token spells.
func (t Token) Name() (name string, ok bool) {
	if t.Kind != Quoted {
		return t.Text, t.Kind == Word
	}
	return sqlquote.Unquote(t.Text), len(t.Text) > 2
}

// Scanner reads tokens. It skips comments, and enters executable ones. A copy of a Scanner keeps its place.
type Scanner struct {
	text       string
	mode       sqlquote.Mode
	at         int
	executable bool // inside /*! */
}

// New returns a scanner at the start of text.
func New(text string, mode sqlquote.Mode) Scanner { return Scanner{text: text, mode: mode} }

// Peek returns the next token without passing it.
func (s Scanner) Peek() Token { return s.Next() }

// Take passes a sequence of keywords or symbols, if all of them follow.
func (s *Scanner) Take(words ...string) bool {
	ahead := *s
	for _, w := range words {
		if !ahead.Next().Is(w) {
			return false
		}
	}
	*s = ahead
	return true
}

// Next returns the next token. A quote that is never closed makes the rest a String.
func (s *Scanner) Next() Token {
	s.skipSpace()
	rest := s.text[s.at:]
	kind, size := Symbol, 1
	switch {
	case rest == "":
		kind, size = End, 0
	case rest[0] == '\'' || rest[0] == '"' || rest[0] == '`':
		kind = String
		if s.mode.IsName(rest[0]) {
			kind = Quoted
		}
		size, _ = sqlquote.Quoted(rest, s.mode) // the scanner knows no character set
	case wordByte(rest[0]):
		for size < len(rest) && wordByte(rest[size]) {
			size++
		}
		kind = Word
		if number(rest[:size]) {
			kind = Number
		}
	}
	if size < 0 {
		kind, size = String, len(rest)
	}
	s.at += size
	return Token{kind, rest[:size], s.at - size}
}

// skipSpace enters every executable comment, because the server has blanked the mark of those that it skipped.
func (s *Scanner) skipSpace() {
	for s.at < len(s.text) {
		if s.text[s.at] <= ' ' {
			s.at++
			continue
		}
		size, _ := sqlquote.Comment(s.text[s.at:], &s.executable)
		if size == 0 {
			return
		}
		s.at += size
	}
}

func digit(c byte) bool { return '0' <= c && c <= '9' }

func wordByte(c byte) bool {
	return digit(c) || 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' || c == '$' || c >= 0x80
}

// number tells 12, 1e5, 0x1F and 0b1 from a name such as 2fa.
func number(word string) bool {
	const digits = "0123456789"
	if hex, ok := strings.CutPrefix(word, "0x"); ok {
		return hex != "" && strings.Trim(hex, digits+"abcdefABCDEF") == ""
	}
	if bits, ok := strings.CutPrefix(word, "0b"); ok {
		return bits != "" && strings.Trim(bits, "01") == ""
	}
	middle := strings.Trim(word, digits)
	return digit(word[0]) && (middle == "" || strings.EqualFold(middle, "e") && digit(word[len(word)-1]))
}
