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

// ForProxies returns a valid document without the keys that only keepers read, so that older proxies accept it.
// The document stays unchanged if the shorter text would mean anything else to a proxy.
func ForProxies(content []byte) []byte {
	if !bytes.Contains(content, []byte(keepersKey)) {
		return content
	}
	want := proxiesView(content)
	if want == nil {
		return content
	}
	root := parseDocument(&findings{}, checkSource(&findings{}, content))
	if short := []byte(withoutKeepersKey(root, "") + "\n"); reflect.DeepEqual(proxiesView(short), want) {
		return short
	}
	return content
}

// withoutKeepersKey renders a node in block style, without comments. A mapping with nothing left gives "".
func withoutKeepersKey(n ast.Node, indent string) string {
	var b strings.Builder
	switch n := n.(type) {
	case *ast.SequenceNode:
		for _, entry := range n.Values {
			b.WriteString("\n" + indent + "-" + withoutKeepersKey(entry, indent+"  "))
		}
		return cmp.Or(b.String(), " []")
	case *ast.MappingNode:
		if len(n.Values) == 0 {
			return " {}"
		}
		for _, v := range n.Values {
			if key, value := v.Key.GetToken().Value, withoutKeepersKey(v.Value, indent+"  "); key != keepersKey && value != "" {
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
	c.Warnings, c.digest, c.Switch.AutoClone = nil, "", false
	for i := range c.HostGroups {
		c.HostGroups[i].Switch.AutoClone = false
	}
	return c
}
