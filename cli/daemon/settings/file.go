package settings

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/zerokeeper/zero/transport/literal"
)

// Limits of a settings file: bytes, list entries, and occurrences of each YAML indicator character. The parser's
// time is quadratic in those characters.
const (
	maxFile  = 64 << 10
	maxList  = 1000
	maxMarks = 1000
)

// entry is one key of the file.
type entry struct {
	flag   Flag
	line   int
	list   bool
	values []string // exactly one unless list
}

// readBounded reads a file of at most maxFile bytes.
func readBounded(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(data) > maxFile {
		return nil, fmt.Errorf("%s is larger than %d bytes; is it the right file?", path, maxFile)
	}
	return data, nil
}

// parseFile reads the YAML: one mapping whose keys are names of the table and
// whose values are scalars or lists of scalars. The error lists every mistake,
// a line each.
func parseFile(data []byte, flags []Flag) ([]entry, error) {
	for _, mark := range []byte("[{&*!?|>\"'") {
		if n := bytes.Count(data, []byte{mark}); n > maxMarks {
			return nil, fmt.Errorf("  line 1: %d times %q; at most %d. Is it the right file?", n, mark, maxMarks)
		}
	}
	body, err := Document(data)
	if err != nil {
		return nil, fmt.Errorf("  %w", err)
	}
	if body == nil {
		return nil, nil
	}
	pairs, err := pairsOf(body)
	if err != nil {
		return nil, err
	}
	var entries []entry
	var wrong []error
	seen := map[string]int{}
	for _, pair := range pairs {
		e, err := entryOf(pair, flags)
		if err != nil {
			wrong = append(wrong, err)
			continue
		}
		if first, ok := seen[e.flag.Name]; ok {
			wrong = append(wrong, fmt.Errorf("  line %d: %s is there already, in line %d", e.line, e.flag.Name, first))
			continue
		}
		seen[e.flag.Name] = e.line
		entries = append(entries, e)
	}
	return entries, errors.Join(wrong...)
}

// Document returns the only YAML document that has content, or nil. A second such document is an error.
func Document(data []byte) (body ast.Node, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("not readable as YAML (%v)", r)
		}
	}()
	file, err := parser.Parse(Tokens(string(data)), 0)
	if err != nil {
		return nil, errors.New(oneLine(err))
	}
	for _, doc := range file.Docs {
		if doc.Body == nil || doc.Body.Type() == ast.DirectiveType {
			continue
		}
		if body != nil {
			return nil, fmt.Errorf("line %d: a second document; want one", lineOf(doc.Body))
		}
		body = doc.Body
	}
	return body, nil
}

// Tokens returns the tokens of a YAML text without comments, and mends two faults of the library. It ignores
// everything after two "---" in a row, and it drops the tabs inside unquoted text.
func Tokens(text string) token.Tokens {
	tokens := lexer.Tokenize(strings.TrimPrefix(text, "\ufeff"))
	tokens = slices.DeleteFunc(tokens, func(t *token.Token) bool { return t.Type == token.CommentType })
	for _, t := range tokens {
		if written := strings.Trim(t.Origin, " \t\r\n"); strings.ReplaceAll(written, "\t", "") == t.Value {
			t.Value = written
		}
	}
	return slices.CompactFunc(tokens, func(a, b *token.Token) bool { return a.Type == token.DocumentHeaderType && b.Type == a.Type })
}

// pairsOf is the content of the file's one mapping.
func pairsOf(body ast.Node) ([]*ast.MappingValueNode, error) {
	switch n := body.(type) {
	case *ast.MappingNode:
		return n.Values, nil
	case *ast.MappingValueNode:
		return []*ast.MappingValueNode{n}, nil
	}
	return nil, fmt.Errorf("  line %d: want lines of the form \"flag: value\"", lineOf(body))
}

// entryOf reads one pair.
func entryOf(pair *ast.MappingValueNode, flags []Flag) (entry, error) {
	line := lineOf(pair.Key)
	name, ok := scalar(pair.Key)
	if !ok {
		return entry{}, fmt.Errorf("  line %d: a key is the name of a flag", line)
	}
	flag, ok := find(flags, name)
	if !ok {
		return entry{}, fmt.Errorf("  line %d: unknown key %q%s", line, name, suggestion(flags, name))
	}
	if text, ok := scalar(pair.Value); ok {
		return entry{flag: flag, line: line, values: []string{text}}, nil
	}
	seq, ok := pair.Value.(*ast.SequenceNode)
	if !ok {
		return entry{}, fmt.Errorf("  line %d: %s: want a value or a list of values", line, name)
	}
	if len(seq.Values) > maxList {
		return entry{}, fmt.Errorf("  line %d: %s: %d values; at most %d", line, name, len(seq.Values), maxList)
	}
	e := entry{flag: flag, line: line, list: true, values: []string{}}
	for _, item := range seq.Values {
		text, ok := scalar(item)
		if !ok {
			return entry{}, fmt.Errorf("  line %d: %s: want a list of plain values", lineOf(item), name)
		}
		e.values = append(e.values, text)
	}
	return e, nil
}

// find returns the named row. "config" is not a valid key in a file.
func find(flags []Flag, name string) (Flag, bool) {
	for _, f := range flags {
		if f.Name == name && name != ConfigFlag {
			return f, true
		}
	}
	return Flag{}, false
}

// scalar is the text of a plain value, as it was written.
func scalar(node ast.Node) (string, bool) {
	switch n := node.(type) {
	case *ast.StringNode:
		return n.Value, true
	case *ast.LiteralNode:
		return n.Value.Value, true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
		return strings.TrimSpace(n.GetToken().Value), true
	}
	return "", false
}

// lineOf returns the node's line, or 1 if unknown.
func lineOf(node ast.Node) int {
	if tok := node.GetToken(); tok != nil && tok.Position != nil {
		return tok.Position.Line
	}
	return 1
}

// oneLine is "line N: what" of a syntax error.
func oneLine(err error) string {
	var syntax *yaml.SyntaxError
	if errors.As(err, &syntax) && syntax.Token != nil && syntax.Token.Position != nil {
		return fmt.Sprintf("line %d: %s", syntax.Token.Position.Line, syntax.Message)
	}
	first, _, _ := strings.Cut(err.Error(), "\n")
	return first
}

// suggestion offers the closest flag name for a likely typo.
func suggestion(flags []Flag, name string) string {
	var names []string
	for _, f := range flags {
		if f.Name != ConfigFlag {
			names = append(names, f.Name)
		}
	}
	best := literal.Closest(name, names)
	if best == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", best)
}
