package conf

import (
	"bytes"
	"cmp"
	"reflect"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// keepersKey is read only by keepers. Older proxies refuse it as unknown.
const keepersKey = "auto_clone"

// ForProxies returns a valid document in a form that older proxies accept: in the basic syntax, and without the keys
// that only keepers read. The document stays unchanged if the new text would mean anything else to a proxy.
func ForProxies(content []byte) []byte {
	p := &reader{opts: Options{Dev: true}, findings: &findings{}}
	_, root := p.read(content)
	if len(p.errors) > 0 || !p.extended() && !bytes.Contains(content, []byte(keepersKey)) {
		return content
	}
	if basic := []byte(p.render(root, "") + "\n"); reflect.DeepEqual(proxiesView(basic), proxiesView(content)) {
		return basic
	}
	return content
}

// render writes a node for proxies, in block style and without comments. A node with nothing left gives "".
func (f *findings) render(n ast.Node, indent string) string {
	if text, ok := f.respelled[n]; ok {
		return strings.TrimRight(" "+text, " ")
	}
	var b strings.Builder
	switch n := n.(type) {
	case *ast.SequenceNode:
		for _, entry := range n.Values {
			b.WriteString("\n" + indent + "-" + f.render(entry, indent+"  "))
		}
		return cmp.Or(b.String(), " []")
	case *ast.MappingNode:
		if len(n.Values) == 0 {
			return " {}"
		}
		for _, v := range n.Values {
			if key, value := v.Key.GetToken().Value, f.render(v.Value, indent+"  "); key != keepersKey && value != "" {
				b.WriteString("\n" + indent + key + ":" + value)
			}
		}
		return b.String()
	}
	return " " + n.String()
}

// proxiesView returns what a document means to a proxy, or nil for an invalid document.
func proxiesView(content []byte) *Config {
	c, err := Parse(content, Options{Dev: true})
	if err != nil {
		return nil
	}
	forget := func(s *Switch) { s.AutoClone, s.Prefer, s.Never = false, "", "" } // only keepers act on these
	c.Warnings, c.digest = nil, ""
	forget(&c.Switch)
	for i := range c.HostGroups {
		forget(&c.HostGroups[i].Switch)
	}
	return c
}
