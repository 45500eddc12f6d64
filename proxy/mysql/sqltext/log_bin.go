package sqltext

import (
	"bytes"
	"slices"
	"strings"
)

const logBinName = "sql_log_bin"

// NamesLogBin reports whether sql_log_bin occurs anywhere in a text, even in a string or a comment. It is cheap enough for
// every command.
func NamesLogBin(text []byte) bool {
	const before = len("sql")
	for at := before; at < len(text); at++ {
		n := bytes.IndexByte(text[at:], '_')
		if n < 0 {
			break
		}
		at += n
		if name := text[at-before:]; len(name) >= len(logBinName) && name[4]|0x20 == 'l' && bytes.EqualFold(name[:len(logBinName)], []byte(logBinName)) {
			return true
		}
	}
	return false
}

// LogBinUse is what a text does to sql_log_bin. Value and Source are user variables, written as in the text. Only a single
// statement has them, so their values before the statement decide.
type LogBinUse struct {
	Off    bool   // the text turns sql_log_bin off, or gives it a value that nobody can know beforehand
	Value  string // is assigned to sql_log_bin
	Source string // holds the statement of a PREPARE or EXECUTE IMMEDIATE
}

// LogBin finds the assignments to sql_log_bin in all statements of a text, in compound statements, and in the strings of
// dynamic SQL. It leaves out the definitions of stored programs, which run nothing.
func (m Mode) LogBin(text []byte) LogBinUse {
	var tokens []token
	l := lexer{text: text, mode: m}
	for t := l.next(); t.kind != tokEnd; t = l.next() {
		tokens = append(tokens, t)
	}
	all := logBinScan{mode: m, text: text, tokens: tokens}
	all.run()
	if l.broken { // a variable's name may have taken the rest of the text
		all.LogBinUse = LogBinUse{Off: all.Off || all.Value != ""}
	}
	// A server skips an executable comment that is meant for a later version.
	plain := logBinScan{mode: m, text: text, tokens: slices.DeleteFunc(slices.Clone(tokens), func(t token) bool { return t.conditional })}
	if len(plain.tokens) < len(tokens) {
		plain.run()
		all.Off = all.Off || plain.Off || plain.Value != "" && plain.Value != all.Value
	}
	return all.LogBinUse
}

// logBinScan reads the tokens of a text by their index. An index beyond them has the end of the text.
type logBinScan struct {
	LogBinUse
	mode   Mode
	text   []byte
	tokens []token
}

func (s *logBinScan) at(i int) token {
	if i < len(s.tokens) {
		return s.tokens[i]
	}
	return token{kind: tokEnd}
}

func (s *logBinScan) bytes(i int) []byte { return s.text[s.at(i).start:s.at(i).end] }

// is reports whether a token is one of the words or signs. The words are in upper case.
func (s *logBinScan) is(i int, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return bytes.EqualFold(s.bytes(i), []byte(word)) })
}

// next returns the token after i, or after the parenthesis that closes the one at i.
func (s *logBinScan) next(i int) int {
	for depth := 0; ; i++ {
		if s.is(i, "(") {
			depth++
		} else if s.is(i, ")") {
			depth--
		}
		if depth <= 0 || i+1 >= len(s.tokens) || s.is(i+1, ";") {
			return i + 1
		}
	}
}

// find returns the first of the words from i on, outside parentheses, or else the end of the statement.
func (s *logBinScan) find(i int, words ...string) int {
	for i < len(s.tokens) && !s.is(i, ";") && !s.is(i, words...) {
		i = s.next(i)
	}
	return i
}

func (s *logBinScan) run() {
	for i := 0; i < len(s.tokens) && !s.Off; {
		switch {
		case s.is(i, "UPDATE", "LOAD"), s.is(i, "INSERT", "REPLACE") && !s.is(i+1, "("): // their SET names columns
			i = s.find(i)
		case s.is(i, "CREATE", "ALTER"):
			i = s.skipDefinition(i)
		case s.is(i, "SET"):
			i = s.assignments(i + 1)
		case s.is(i, "PREPARE") && s.is(i+2, "FROM"):
			i = s.dynamic(i + 3)
		case s.is(i, "EXECUTE") && s.is(i+1, "IMMEDIATE"):
			i = s.dynamic(i + 2)
		default:
			i = s.next(i)
		}
	}
}

// skipDefinition returns the end of a CREATE or ALTER. The blocks of a stored program hold semicolons.
func (s *logBinScan) skipDefinition(i int) int {
	i = s.find(i, "PROCEDURE", "FUNCTION", "TRIGGER", "EVENT", "PACKAGE", "TABLE", "VIEW")
	if s.is(i, "TABLE", "VIEW") {
		return s.find(i)
	}
	for blocks := 0; i < len(s.tokens) && (blocks > 0 || !s.is(i, ";")); i = s.next(i) {
		switch {
		case s.is(i, "BEGIN", "CASE") && !s.is(i-1, "END"):
			blocks++
		case s.is(i, "END") && !s.is(i+1, "IF", "LOOP", "WHILE", "REPEAT", "FOR"):
			blocks--
		}
	}
	return i
}

// assignments reads the list of a SET or a SET STATEMENT, and returns its end.
func (s *logBinScan) assignments(i int) int {
	for {
		sign, end := s.find(i, "=", ":=", ",", "FOR"), s.find(i, ",", "FOR")
		if sign < end && s.isLogBin(sign-1) {
			s.value(sign+1, end)
		}
		if !s.is(end, ",") {
			return end
		}
		i = end + 1
	}
}

// isLogBin reports whether a token ends the name of sql_log_bin, in any scope and any quotes.
func (s *logBinScan) isLogBin(i int) bool {
	name := s.bytes(i)
	if s.at(i).kind == tokSysVar {
		name = name[max(len("@@"), bytes.LastIndexByte(name, '.')+1):]
	}
	return strings.EqualFold(unquote(name), logBinName)
}

// value judges the tokens from i to end as the value of sql_log_bin.
func (s *logBinScan) value(i, end int) {
	for end-i > 2 && s.is(i, "(") && s.next(i) == end {
		i, end = i+1, end-1
	}
	switch kind := s.at(i).kind; {
	case end == i: // a syntax error
	case end > i+1:
		s.Off = true
	case kind == tokUserVar && s.Value == "" && s.keepsValue(i):
		s.Value = string(s.bytes(i))
	case kind == tokSysVar && s.isLogBin(i):
	case !slices.Contains([]string{"1", "on", "true", "default"}, strings.ToLower(unquote(s.bytes(i)))):
		s.Off = true
	}
}

// keepsValue reports whether the user variable at i still has the value that it had before the text.
func (s *logBinScan) keepsValue(i int) bool {
	for j, t := range s.tokens {
		several := t.kind == tokSemicolon && j < len(s.tokens)-1
		if several || j != i && t.kind == tokUserVar && userVarKey(s.bytes(j)) == userVarKey(s.bytes(i)) {
			return false
		}
	}
	return true
}

// dynamic reads the expression that gives the statement of a PREPARE or EXECUTE IMMEDIATE, and returns its end. It takes the
// expression for a concatenation, in which everything but a string is unknown.
func (s *logBinScan) dynamic(i int) int {
	end := s.find(i, "USING")
	if end == i+1 && s.at(i).kind == tokUserVar && s.keepsValue(i) {
		s.Source = string(s.bytes(i))
		return end
	}
	statement, computed := "", false
	for ; i < end; i++ {
		if kind := s.at(i).kind; kind == tokString {
			statement += s.content(i)
		} else if kind != tokOther {
			statement, computed = statement+" ? ", true
		}
	}
	s.Off = s.Off || s.mode.TurnsLogBinOff([]byte(statement))
	for j := 0; computed && !s.Off && j < len(s.tokens); j++ { // a variable may have any string of the text
		s.Off = s.at(j).kind == tokString && s.mode.TurnsLogBinOff([]byte(s.content(j)))
	}
	return end
}

// TurnsLogBinOff reports whether a statement of dynamic SQL may turn sql_log_bin off, whenever it is executed.
func (m Mode) TurnsLogBinOff(statement []byte) bool {
	if !NamesLogBin(statement) {
		return false
	}
	use := m.LogBin(statement)
	return use.Off || use.Value != ""
}

var unescaped = strings.NewReplacer(`\\`, `\`, `\'`, `'`, `\"`, `"`, `\n`, "\n", `\r`, "\r", `\t`, "\t")

// content returns the value of a string.
func (s *logBinScan) content(i int) string {
	text := unquote(s.bytes(i))
	if s.mode.NoBackslashEscapes {
		return text
	}
	return unescaped.Replace(text)
}
