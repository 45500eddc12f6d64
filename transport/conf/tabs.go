package conf

import (
	"bytes"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"
)

const tabRefused = `a tab; indent with spaces (inside double quotes write \t)`

// withoutTabs replaces each tab by a space, because the YAML library is slow on tabs. It refuses the tabs whose width
// matters: those in an indentation, and those inside a value.
func withoutTabs(f *findings, text []byte) []byte {
	if f.tabs = bytes.ContainsRune(text, '\t'); !f.tabs {
		return text
	}
	lines := strings.SplitAfter(string(text), "\n")
	for i, line := range lines {
		rest := strings.TrimLeft(line, " \t")
		if rest == "\n" || strings.HasPrefix(rest, "#") {
			continue
		}
		if column := strings.IndexByte(line[:len(line)-len(rest)], '\t'); column >= 0 {
			f.errorf(position{i + 1, column + 1}, "", tabRefused)
		}
	}
	if len(f.errors) > 0 {
		return nil
	}
	// A tab is inside a value if its width changes that value.
	narrow := strings.ReplaceAll(string(text), "\t", " ")
	wide := values(strings.ReplaceAll(string(text), "\t", "  "))
	for i, tk := range values(narrow) {
		if i >= len(wide) || tk.Value != wide[i].Value {
			f.errorf(nextTab(lines, positionAt(tk.Position)), "", tabRefused)
			return nil
		}
	}
	return []byte(narrow)
}

// values returns a text's tokens without the comments.
func values(text string) token.Tokens {
	return slices.DeleteFunc(lexer.Tokenize(text), func(tk *token.Token) bool { return tk.Type == token.CommentType })
}

// nextTab returns the position of the first tab in a line from a position on, or that position.
func nextTab(lines []string, from position) position {
	if from.line > len(lines) {
		return from
	}
	for i, r := range []rune(lines[from.line-1]) {
		if r == '\t' && i+1 >= from.column {
			return position{from.line, i + 1}
		}
	}
	return from
}
