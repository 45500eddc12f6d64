package digest

import (
	"bytes"
	"unicode/utf8"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

const (
	maxScanned = 32 << 10 // bytes of a statement that decide its shape
	maxShape   = 8 << 10  // bytes of a shape
	maxDepth   = 16       // of the parentheses whose rows are folded

	list = "..." // stands for a list of literals
	more = " …"  // ends a shape that stops before its statement does
)

// Mode says how a server reads a text.
type Mode struct {
	NoBackslash bool // sql_mode NO_BACKSLASH_ESCAPES
	AnsiQuotes  bool // sql_mode ANSI_QUOTES
	Truncated   bool // the text is only the start of the statement
}

func (m Mode) rules() sqlquote.Mode {
	return sqlquote.Mode{ANSIQuotes: m.AnsiQuotes, NoBackslashEscapes: m.NoBackslash}
}

// kind is the kind of the latest token.
type kind uint8

const (
	kindGlue     kind = iota // the start, "(" or ".": no space follows
	kindOperator             // also a comma: a sign may follow
	kindWord
	kindLiteral
	kindClose
)

// lower has the lower case of each byte that a word may contain, and 0 for the others.
var lower = func() (t [256]byte) {
	for c := range t {
		switch {
		case c >= 'A' && c <= 'Z':
			t[c] = byte(c) + 'a' - 'A'
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9', c == '_', c == '$', c == '@', c >= utf8.RuneSelf:
			t[c] = byte(c)
		}
	}
	return t
}()

// scratch has room for a shape and for the token that exceeds it.
type scratch [maxShape + maxScanned + 256]byte

// shaper writes the shape of one text.
type shaper struct {
	Mode
	out     []byte
	last    kind
	depth   int
	opened  [maxDepth]uint16 // where the open parentheses are in out
	quoted  int              // length of out after the first string; 0: there was none
	special bool             // inside an executable comment
}

// shapeOf returns the shape of text, which it writes into buf.
func shapeOf(buf *scratch, text []byte, mode Mode) []byte {
	s := shaper{Mode: mode, out: buf[:0]}
	if len(text) > maxScanned {
		text, s.Truncated = text[:maxScanned], true
	}
	for i := 0; i < len(text); {
		c := text[i]
		switch {
		case c <= ' ':
			i++
			continue
		case lower[c] > '9':
			i = s.word(text, i)
		case c-'0' <= 9:
			i = s.number(text, i)
		default:
			i = s.symbol(text, i)
		}
		if i < 0 || len(s.out) > maxShape {
			return append(s.out[:min(len(s.out), maxShape)], more...)
		}
	}
	if !s.Truncated {
		return bytes.TrimSuffix(s.out, []byte(";"))
	}
	if s.depth > 0 { // a part of a row would give each long INSERT its own shape
		s.out = s.out[:s.opened[0]]
	}
	return append(bytes.TrimRight(s.out, ", "), more...)
}

func (s *shaper) space() {
	if s.last != kindGlue {
		s.out = append(s.out, ' ')
	}
}

// word copies a keyword or a name in lower case. Like the other readers of a token, it returns the position after the
// token, or -1 if the shape must stop.
func (s *shaper) word(text []byte, i int) int {
	before := len(s.out)
	s.space()
	start := len(s.out)
	rest := text[i:]
	to := s.out[start : start+len(rest)]
	n := 0
	for ; n < len(rest); n++ {
		c := lower[rest[n]]
		if c == 0 {
			break
		}
		to[n] = c
	}
	i += n
	word := to[:n]
	switch word[0] {
	case '_', 'x', 'b', 'n', 't', 'f':
		if s.partOfLiteral(word, before, at(text, i)) {
			s.out = s.out[:before]
			if n > 1 && word[0] != '_' {
				s.literal()
			}
			return i
		}
	}
	s.out, s.last = s.out[:start+n], kindWord
	return i
}

// partOfLiteral reports whether a word is a value, or the prefix of a string.
func (s *shaper) partOfLiteral(word []byte, before int, next byte) bool {
	if len(word) == 1 {
		return next == '\'' && word[0] != 't' && word[0] != 'f'
	}
	if word[0] == '_' {
		return next == '\'' || string(word) == "_binary"
	}
	switch string(word) {
	case "null", "true", "false":
		out := s.out[:before]
		return !endsInWord(out, "is") && !endsInWord(out, "not") && !ends(out, ".")
	}
	return false
}

// isExponentSign reports whether text[i] is the sign in a number such as 1e-5. i is above 0.
func isExponentSign(text []byte, i int) bool {
	return (text[i] == '+' || text[i] == '-') && text[i-1]|0x20 == 'e' && at(text, i+1)-'0' <= 9
}

func (s *shaper) number(text []byte, i int) int {
	for i++; i < len(text); i++ {
		c := text[i]
		if lower[c] == 0 && c != '.' && !isExponentSign(text, i) {
			break
		}
	}
	s.literal()
	return i
}

// literal writes "?", or lets the literal join the list before it.
func (s *shaper) literal() {
	switch out := s.out; {
	case s.last == kindLiteral: // adjacent strings are one
	case s.depth > 0 && ends(out, list+","):
		s.out = out[:len(out)-1]
	case s.depth > 0 && (ends(out, "(?,") || ends(out, ", ?,")):
		s.out = append(out[:len(out)-2], list...)
	default:
		s.space()
		s.out = append(s.out, '?')
	}
	s.last = kindLiteral
}

func (s *shaper) symbol(text []byte, i int) int {
	c, next := text[i], at(text, i+1)
	switch c {
	case '\'', '"', '`':
		if s.rules().IsName(c) {
			return s.name(text, i)
		}
		return s.text(text, i)
	case '?':
		s.literal()
		return i + 1
	case '(':
		s.open(i > 0 && text[i-1] > ' ')
		return i + 1
	case ')':
		s.close()
		return i + 1
	case ',':
		s.out, s.last = append(s.out, c), kindOperator
		return i + 1
	case ';':
		s.out, s.last, s.AnsiQuotes = append(s.out, c), kindOperator, false // the statement may have changed sql_mode
		return i + 1
	case '.':
		if next-'0' <= 9 && (s.last != kindWord || text[i-1] <= ' ') {
			return s.number(text, i)
		}
		s.out, s.last = append(s.out, c), kindGlue
		return i + 1
	case '$': // MySQL quotes the body of a routine with dollars
		return -1
	case '#', '/', '*', '-', '+':
		if size, _ := sqlquote.Comment(text[i:], &s.special); size > 0 {
			return i + size
		}
		if (c == '-' || c == '+') && s.last <= kindOperator && (next-'0' <= 9 || next == '.') {
			return s.number(text, i)
		}
	}
	s.space()
	s.out, s.last = append(s.out, c), kindOperator
	for i++; i < len(text) && joins(c, text[i]); i++ {
		s.out = append(s.out, text[i])
	}
	return i
}

// joins reports whether next continues the operator that begins with first.
func joins(first, next byte) bool {
	switch first {
	case '<', '>', '!', ':':
		return next == '=' || next == '<' || next == '>'
	case '|', '&':
		return next == first
	}
	return first == '-' && next == '>'
}

// text replaces a string. If the server may see the string's end elsewhere, what follows may be a literal's content.
func (s *shaper) text(text []byte, i int) int {
	s.literal()
	if s.quoted == 0 {
		s.quoted = len(s.out)
	}
	rest := text[i:]
	size, doubtful := sqlquote.Quoted(rest, s.rules())
	if size >= 0 {
		rest = rest[:size]
	}
	if doubtful && !utf8.Valid(rest[:bytes.LastIndexByte(rest, '\\')]) { // so it may be big5, gbk or sjis
		return -1
	}
	if size >= 0 {
		if next := at(text, i+size); lower[next] != 0 && next != '@' { // as in 'O'Brien'
			return -1
		}
		return i + size
	}
	if s.Truncated {
		return len(text)
	}
	s.out = s.out[:min(len(s.out), s.quoted)] // the quotes do not pair up, and any of them may be the wrong one
	return -1
}

// name copies a quoted name.
func (s *shaper) name(text []byte, i int) int {
	size, _ := sqlquote.Quoted(text[i:], s.rules())
	if size < 0 {
		return -1
	}
	s.space()
	s.out, s.last = append(s.out, text[i:i+size]...), kindWord
	return i + size
}

func (s *shaper) open(adjacent bool) {
	if !adjacent || s.last != kindWord || takesList(s.out) {
		s.space()
	}
	if s.depth < maxDepth {
		s.opened[s.depth] = uint16(len(s.out))
	}
	s.out, s.last = append(s.out, '('), kindGlue
	s.depth++
}

// close folds a list of one literal, and a row that repeats the row before it.
func (s *shaper) close() {
	s.out, s.last = append(s.out, ')'), kindClose
	if s.depth == 0 {
		return
	}
	if s.depth--; s.depth >= maxDepth {
		return
	}
	start := int(s.opened[s.depth])
	before := s.out[:start]
	if string(s.out[start:]) == "(?)" && (takesList(bytes.TrimSuffix(before, []byte(" "))) || ends(before, " ("+list+"), ")) {
		s.out = append(before, "("+list+")"...)
	}
	if !ends(before, "), ") {
		return
	}
	row := s.out[start:]
	if rest, repeats := bytes.CutSuffix(before[:start-2], row); repeats && (ends(rest, " ") || ends(rest, "(")) {
		s.out = before[:start-2]
	}
}

func takesList(out []byte) bool {
	return endsInWord(out, "in") || endsInWord(out, "values") || endsInWord(out, "value")
}

func ends(b []byte, suffix string) bool {
	return len(b) >= len(suffix) && string(b[len(b)-len(suffix):]) == suffix
}

func endsInWord(b []byte, word string) bool {
	return ends(b, word) && (len(b) == len(word) || lower[b[len(b)-len(word)-1]] == 0)
}

// at is text[i], or 0 beyond the end.
func at(text []byte, i int) byte {
	if i < len(text) {
		return text[i]
	}
	return 0
}
