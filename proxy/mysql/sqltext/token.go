package sqltext

import (
	"strings"

	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

type tokenKind uint8

const (
	tokEnd       tokenKind = iota // end of the text
	tokWord                       // keyword or identifier, without quotes
	tokQuoted                     // `identifier`, and "identifier" under ANSI_QUOTES
	tokString                     // '...' or "..."
	tokNumber                     // starts with a digit
	tokUserVar                    // @name, @'name', @"name", @`name`
	tokSysVar                     // @@name, @@session.name
	tokSemicolon                  // ends a statement
	tokAssign                     // :=
	tokOther                      // any other byte
)

// token is text[start:end].
type token struct {
	kind       tokenKind
	start, end int
	// conditional: the token is in an executable comment (/*! */), which the server may skip.
	conditional bool
}

// lexer splits SQL text into tokens, closely enough to MySQL's own rules to find keywords, quotes and the ends of
// statements.
type lexer struct {
	text        []byte
	pos         int
	mode        Mode
	conditional bool // inside /*! */
	broken      bool // a quote or comment is not closed, so no token can be trusted
	doubtful    bool // the server may close a quote elsewhere, so its token has taken the rest of the text
}

// next returns the next token.
func (l *lexer) next() token {
	if !l.skipSpace() {
		return token{kind: tokEnd, start: len(l.text), end: len(l.text), conditional: l.conditional}
	}
	t := token{start: l.pos, conditional: l.conditional}
	c := l.text[l.pos]
	switch {
	case c == '\'' || c == '"' || c == '`':
		t.kind = tokString
		if l.mode.rules().IsName(c) {
			t.kind = tokQuoted
		}
		l.quoted()
	case c == '@':
		t.kind = l.variable()
	case IsDigit(c):
		t.kind = tokNumber
		l.number()
	case IsWordByte(c):
		t.kind = tokWord
		l.word()
	case c == ';':
		t.kind = tokSemicolon
		l.pos++
	case c == ':' && l.at(1) == '=':
		t.kind = tokAssign
		l.pos += 2
	default:
		t.kind = tokOther
		l.pos++
	}
	t.end = l.pos
	return t
}

// at returns the byte i after the current one, 0 beyond the end.
func (l *lexer) at(i int) byte {
	if l.pos+i < len(l.text) {
		return l.text[l.pos+i]
	}
	return 0
}

// skipSpace steps over white space and comments and reports whether anything is left.
func (l *lexer) skipSpace() bool {
	for l.pos < len(l.text) {
		switch c := l.text[l.pos]; {
		case isSpace(c):
			l.pos++
		case c == '#', c == '-', c == '/', c == '*':
			size, broken := sqlquote.Comment(l.text[l.pos:], &l.conditional)
			if size == 0 {
				return true
			}
			l.pos, l.broken = l.pos+size, l.broken || broken
		default:
			return true
		}
	}
	if l.conditional {
		l.broken = true
	}
	return false
}

// quoted steps over a string or quoted identifier.
func (l *lexer) quoted() {
	size, doubtful := l.mode.quoted(l.text, l.pos)
	if size < 0 || doubtful {
		l.pos, l.broken, l.doubtful = len(l.text), true, doubtful
		return
	}
	l.pos += size
}

// variable steps over @name or @@name.
func (l *lexer) variable() tokenKind {
	kind := tokUserVar
	l.pos++
	if l.at(0) == '@' {
		kind = tokSysVar
		l.pos++
	}
	switch l.at(0) {
	case '\'', '"', '`':
		l.quoted()
	default:
		for l.pos < len(l.text) && (IsWordByte(l.text[l.pos]) || l.text[l.pos] == '.') {
			l.pos++
		}
	}
	return kind
}

func (l *lexer) word() {
	for l.pos < len(l.text) && IsWordByte(l.text[l.pos]) {
		l.pos++
	}
}

func (l *lexer) number() {
	for l.pos < len(l.text) {
		c := l.text[l.pos]
		if (c == '+' || c == '-') && (l.text[l.pos-1]|0x20) == 'e' && IsDigit(l.at(1)) {
			l.pos++
			continue
		}
		if !IsWordByte(c) && c != '.' {
			return
		}
		l.pos++
	}
}

func isSpace(c byte) bool  { return c == ' ' || c >= '\t' && c <= '\r' }
func isLetter(c byte) bool { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }
func IsDigit(c byte) bool  { return c >= '0' && c <= '9' }
func IsWordByte(c byte) bool {
	return isLetter(c) || IsDigit(c) || c == '_' || c == '$' || c >= 0x80
}

// LowerASCII is strings.ToLower for the 26 letters that MySQL folds in names whatever the character set.
func LowerASCII(b []byte) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, string(b))
}

// unquote returns the content of a quoted token: the doubled quotes are undone. Backslashes are left as they are.
func unquote(b []byte) string {
	if len(b) < 2 {
		return string(b)
	}
	switch q := b[0]; q {
	case '\'', '"', '`':
		s := string(b[1 : len(b)-1])
		return strings.ReplaceAll(s, string(q)+string(q), string(q))
	}
	return string(b)
}

// QuoteName writes an identifier between backticks.
func QuoteName(name string) string { return sqlquote.Name(name) }

// Abbreviate shortens a statement for messages.
func Abbreviate(text string) string {
	const most = 100
	if len(text) <= most {
		return text
	}
	return clip.Head(text, most) + "..."
}
