package main

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// verbatim is a visitor that turns every scalar into text. The decoder would otherwise make 64 of the argument 0100,
// and 1.1 of 1.10.
type verbatim struct{}

func (v verbatim) Visit(n ast.Node) ast.Visitor {
	switch n := n.(type) {
	case *ast.MappingValueNode:
		if n.Value.Type() != ast.NullType { // a key without a value counts as absent
			n.Value = asText(n.Value)
		}
	case *ast.SequenceNode:
		for i, entry := range n.Values {
			n.Values[i] = asText(entry)
		}
	}
	return v
}

func asText(n ast.Node) ast.Node {
	switch n := n.(type) {
	case *ast.AnchorNode:
		n.Value = asText(n.Value)
	case *ast.TagNode:
		if slices.Contains([]string{"!!int", "!!float", "!!bool"}, n.Start.Value) {
			return asText(n.Value)
		}
		n.Value = asText(n.Value)
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode, *ast.NullNode:
		if tk := n.GetToken(); tk.Type != token.ImplicitNullType {
			return ast.String(token.String(tk.Value, tk.Origin, tk.Position))
		}
	}
	return n
}

// textsOf reads a decoded list. split reads a single text that stands for the list.
func textsOf(value any, split func(string) ([]string, error)) ([]string, error) {
	errShape := errors.New("want a list of plain values; an entry with a colon or a bracket may need quotes")
	switch value := value.(type) {
	case nil:
		return nil, nil
	case string:
		return split(value)
	case []any:
		texts := make([]string, len(value))
		for i, entry := range value {
			text, ok := entry.(string)
			if !ok && entry != nil {
				return nil, errShape
			}
			texts[i] = text
		}
		return texts, nil
	}
	return nil, errShape
}

// programOf reads a program that is given as one text. Nothing splits that text, because no shell runs.
func programOf(path string) ([]string, error) {
	if _, err := os.Stat(path); err != nil && strings.ContainsAny(path, " \t,") {
		return nil, errors.New("no such file; a program with arguments is a list, such as [/bin/echo, --iface, eth0]")
	}
	return []string{path}, nil
}
