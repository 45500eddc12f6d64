package conf

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/literal"
)

const editionKey = "edition"

// readEdition returns a document's edition, or 0.
func readEdition(root *mapping) int {
	n, edition, ok := scalar(root, editionKey, "a whole number", literal.Int)
	switch {
	case !ok:
	case edition < 1:
		root.fail(editionKey, "is %d; must be at least 1, or be left out for the defaults from before version 1", edition)
	case edition > NewestEdition:
		root.fail(editionKey, "is %d, but this program knows no defaults version after %d; upgrade it, or correct the number", edition, NewestEdition)
	default:
		root.respell(n, strconv.FormatInt(edition, 10))
		return int(edition)
	}
	return 0
}

// addDefaults gives the tree each key of the edition that it lacks. The readers of keys and ForProxies therefore need
// not know of editions. A missing section is added only at the top, because one such as backup turns a feature on.
func (p *reader) addDefaults(root *mapping, tree *ast.MappingNode, edition int) {
	add := func(to *ast.MappingNode, name, value string) {
		if valueAt(to, name) == nil {
			to.Values = append(to.Values, parseDocument(p.findings, []byte(name+": "+value)).Values...)
		}
	}
	for _, d := range defaults {
		if d.Key == "" || d.Edition > edition {
			continue
		}
		parent, name := splitPath(d.Key)
		if !strings.Contains(parent, "[]") {
			add(tree, parent, "{}")
			root.fields[parent] = valueAt(tree, parent)
		}
		for _, s := range sectionsAt(tree, parent) {
			if s.node != nil {
				add(s.node, name, d.valueIn(edition))
			}
		}
	}
}

// ownedSection is a section of a host group or a user. The cluster's sections have no owner, and an absent one has no node.
type ownedSection struct {
	owner string
	node  *ast.MappingNode
}

// sectionsAt returns the sections at a path of the schema.
func sectionsAt(tree *ast.MappingNode, path string) (found []ownedSection) {
	top, below, listed := strings.Cut(path, "[]")
	if !listed {
		node, _ := valueAt(tree, top).(*ast.MappingNode)
		return []ownedSection{{node: node}}
	}
	list, ok := valueAt(tree, top).(*ast.SequenceNode)
	if !ok {
		return nil
	}
	for i, entry := range list.Values {
		node, _ := entry.(*ast.MappingNode)
		owner := cmp.Or(textAt(node, "name"), indexed(top, i))
		if below != "" {
			node, _ = valueAt(node, below[1:]).(*ast.MappingNode)
		}
		found = append(found, ownedSection{owner, node})
	}
	return found
}

// valueAt returns a key's value in an unchecked mapping, or nil.
func valueAt(m *ast.MappingNode, name string) ast.Node {
	if m == nil {
		return nil
	}
	for _, v := range m.Values {
		if v.Key.GetToken().Value == name {
			return v.Value
		}
	}
	return nil
}

func textAt(m *ast.MappingNode, name string) string {
	if n, ok := valueAt(m, name).(ast.ScalarNode); ok {
		return n.GetToken().Value
	}
	return ""
}

// explicitValues has a key's value as written, by owner. The value is empty where the default applies.
type explicitValues map[string]string

// readExplicit returns what a document itself says for each key of defaults. It must run before addDefaults.
func readExplicit(tree *ast.MappingNode) map[string]explicitValues {
	all := map[string]explicitValues{}
	for _, d := range defaults {
		parent, name := splitPath(d.Key)
		inherited := ""
		if parent == "switch" { // its keys take effect in the host groups, which may override them
			inherited = textAt(sectionsAt(tree, parent)[0].node, name)
			parent = "host_groups[].switch"
		}
		all[d.Key] = explicitValues{}
		for _, s := range sectionsAt(tree, parent) {
			all[d.Key][s.owner] = d.spell(cmp.Or(textAt(s.node, name), inherited))
		}
	}
	return all
}

// spell writes a value as the table does if it means the same, so that yes equals true, and 168h equals 7d.
func (d Default) spell(value string) string {
	kind := keyByPath[d.Key].Kind
	for edition := range NewestEdition + 1 {
		switch preset := d.valueIn(edition); {
		case kind == KindBoolean && same(literal.Bool, value, preset),
			kind == KindDuration && same(literal.Seconds, value, preset),
			kind == KindInteger && same(literal.Int, value, preset),
			kind == KindSize && same(literal.Size, value, preset):
			return preset
		}
	}
	return value
}

func same[T comparable](read func(string) (T, error), a, b string) bool {
	x, errA := read(a)
	y, errB := read(b)
	return a != "" && errA == nil && errB == nil && x == y
}
