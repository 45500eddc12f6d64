package confedit

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/zerokeeper/zero/transport/literal"
)

// document is a valid configuration's lines. After the first error its methods do nothing.
type document struct {
	lines []string
	err   error
}

// path leads to an entry, by keys and by the indexes of lists.
type path []string

func (p path) to(step any) path { return append(slices.Clip(p), fmt.Sprint(step)) }

// entry is a key or a list's dash, with its value.
type entry struct {
	name         string // the key, or the index
	head         string // "key:" or "-"; empty for the root
	line, column int    // from 0
	value        ast.Node
}

func entriesOf(n ast.Node) (list []entry, flow bool) {
	at := func(name, head string, t *token.Token, value ast.Node) {
		list = append(list, entry{name, head, t.Position.Line - 1, t.Position.Column - 1, value})
	}
	switch n := n.(type) {
	case *ast.MappingNode:
		for _, v := range n.Values {
			key := v.Key.GetToken()
			at(key.Value, key.Value+":", key, v.Value)
		}
		flow = n.IsFlowStyle
	case *ast.SequenceNode:
		for i, v := range n.Values {
			start := n.Start
			if !n.IsFlowStyle {
				start = n.Entries[i].Start
			}
			at(strconv.Itoa(i), "-", start, v)
		}
		flow = n.IsFlowStyle
	}
	return list, flow
}

// find returns the entries along a path, from the root on, or nil.
func (d *document) find(p path) []entry {
	if d.err != nil {
		return nil
	}
	file, err := parser.ParseBytes([]byte(strings.Join(d.lines, "\n")+"\n"), 0)
	d.err = err
	if err != nil {
		return nil
	}
	way := []entry{{}}
	for _, doc := range file.Docs {
		if doc.Body != nil {
			way[0].value = doc.Body
		}
	}
	for _, step := range p {
		below, _ := entriesOf(way[len(way)-1].value)
		i := slices.IndexFunc(below, func(e entry) bool { return e.name == step })
		if i < 0 {
			return nil
		}
		way = append(way, below[i])
	}
	return way
}

// enter gives each entry of a section lines of its own, and returns the section and those entries.
func (d *document) enter(p path) (section entry, below []entry) {
	for _, e := range d.find(p) {
		if _, flow := entriesOf(e.value); flow && e.head == "" {
			d.lines = block(e.value, 0)
			break
		} else if flow {
			d.replace(e, "", block(e.value, e.column+2)...)
			break
		}
	}
	way := d.find(p)
	if way == nil {
		if d.err == nil {
			d.err = fmt.Errorf("%s was not found", strings.Join(p, "."))
		}
		return entry{}, nil
	}
	section = way[len(p)]
	below, flow := entriesOf(section.value)
	if flow { // block has left an empty one as it was
		d.replace(section, "")
	}
	return section, below
}

// block writes a node's entries in block style.
func block(n ast.Node, column int) (lines []string) {
	entries, _ := entriesOf(n)
	for _, e := range entries {
		line, inner := strings.Repeat(" ", column)+e.head, block(e.value, column+2)
		if inner == nil {
			line += " " + e.value.String()
		}
		lines = append(append(lines, line), inner...)
	}
	return lines
}

// end returns the line after an entry's last one. Comments that follow belong to the next entry.
func (d *document) end(e entry) int {
	end := e.line + 1
	for i := end; i < len(d.lines); i++ {
		text := strings.TrimSpace(d.lines[i])
		if text == "" || text[0] == '#' {
			continue
		}
		column := strings.Index(d.lines[i], text)
		item := column == e.column && e.head != "-" && strings.HasPrefix(text+" ", "- ")
		if column <= e.column && !item && text[0] != ']' && text[0] != '}' {
			break
		}
		end = i + 1
	}
	return end
}

var comment = regexp.MustCompile(`\s+#.*`)

func (d *document) replace(e entry, value string, more ...string) {
	line := d.lines[e.line]
	line = strings.TrimRight(line[:e.column]+e.head+" "+value, " ") + comment.FindString(line)
	d.lines = slices.Replace(d.lines, e.line, d.end(e), append([]string{line}, more...)...)
}

// add appends lines to a section or a list, which it creates if need be.
func (d *document) add(p path, lines ...string) {
	if len(p) > 0 && d.find(p) == nil {
		d.add(p[:len(p)-1], p[len(p)-1]+":")
	}
	last, below := d.enter(p)
	if d.err != nil {
		return
	}
	column := last.column + 2
	if len(below) > 0 {
		last = below[len(below)-1]
		column = last.column
	} else {
		d.replace(last, "") // it may be spelled null
	}
	at := d.end(last)
	for i, line := range lines {
		d.lines = slices.Insert(d.lines, at+i, strings.Repeat(" ", column)+line)
	}
}

// set gives an entry a value, which is YAML in one line. The empty value removes the entry.
func (d *document) set(p path, value string) {
	parent, name := p[:len(p)-1], p[len(p)-1]
	switch way := d.find(p); {
	case way == nil && value != "":
		d.add(parent, name+": "+value)
		return
	case way == nil || value != "" && way[len(p)].value.String() == value:
		return
	}
	_, below := d.enter(parent)
	for _, e := range below {
		switch before := d.lines[min(e.line, len(d.lines)-1)]; {
		case e.name != name:
		case value != "":
			d.replace(e, value)
		case len(below) == 1:
			d.set(parent, "")
		case strings.Contains(before[:e.column], "-"): // the first key of a list's entry
			d.lines = slices.Replace(d.lines, e.line, d.end(e), strings.TrimRight(before[:e.column], " "))
		default:
			d.lines = slices.Delete(d.lines, e.line, d.end(e))
		}
	}
}

// words returns the members of a list in any of its spellings.
func (d *document) words(n ast.Node) (list []string) {
	switch n := n.(type) {
	case *ast.NullNode:
	case *ast.SequenceNode:
		for _, v := range n.Values {
			list = append(list, d.words(v)...)
		}
	default:
		var err error
		if list, err = literal.List(n.GetToken().Value); err != nil {
			d.err = err
		}
	}
	return list
}

// extend appends a word to a list.
func (d *document) extend(p path, word string) {
	var words []string
	if way := d.find(p); way != nil {
		if items, flow := entriesOf(way[len(p)].value); len(items) > 0 && !flow {
			d.add(p, "- "+quote(word))
			return
		}
		words = d.words(way[len(p)].value)
	}
	d.set(p, quote(strings.Join(append(words, word), ", ")))
}

// drop removes the matching words from a list. It reports whether they were the last, and then leaves the list to the caller.
func (d *document) drop(p path, matches func(word string) bool) (emptied bool) {
	way := d.find(p)
	if way == nil {
		return false
	}
	words := d.words(way[len(p)].value)
	rest := slices.DeleteFunc(slices.Clone(words), matches)
	switch items, flow := entriesOf(way[len(p)].value); {
	case len(rest) == len(words):
	case len(rest) == 0:
		return true
	case flow || len(items) == 0:
		for i, word := range rest {
			if strings.Contains(word, ",") {
				rest[i] = `"` + word + `"`
			}
		}
		d.set(p, quote(strings.Join(rest, ", ")))
	default:
		for _, item := range slices.Backward(items) {
			if slices.ContainsFunc(d.words(item.value), matches) && d.drop(p.to(item.name), matches) {
				d.set(p.to(item.name), "")
			}
		}
	}
	return false
}

var (
	plain   = regexp.MustCompile(`^[\w$](?:[\w.@/{}-]|:[\w/]|, )*$`)
	notText = regexp.MustCompile(`(?i)^(null|true|false|yes|no|on|off|\d[^:]*)$`)
)

// quote spells a text so that YAML reads exactly that text.
func quote(text string) string {
	if plain.MatchString(text) && !notText.MatchString(text) {
		return text
	}
	return strconv.Quote(text)
}
