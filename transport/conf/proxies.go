package conf

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/api"
)

// keepersKeys are read only by keepers. Older proxies refuse them as unknown.
var keepersKeys = []string{"auto_clone", "backup", "clone_alone", "cross_zone_ack", "failovers_per_hour", "notify", "observers", serviceAddressKey, settingsKey, "verify_every", "write_alone"}

// ForProxies returns a valid document in a form that older proxies accept: in the basic syntax, and without the keys
// that only keepers read. Keys that only newer proxies know become comments, which [FromKeepers] restores.
// An edition's defaults are written out as keys.
// The document stays unchanged if the new text would mean anything else to a proxy.
func ForProxies(content []byte) []byte {
	p := &reader{opts: Options{Dev: true}, findings: &findings{}}
	parsed, root := p.read(content)
	named := func(key string) bool {
		if key == settingsKey {
			return parsed != nil && parsed.HasSettings()
		}
		if key == "notify" {
			return bytes.Contains(content, []byte(key)) && hasReceivers(content)
		}
		return bytes.Contains(content, []byte(key)) && (key != "backup" || hasBackup(content))
	}
	marked := newerComment.Match(content) || editionComment.Match(content) || level20Comment.Match(content) || slices.ContainsFunc(level20Keys, named)
	marked = marked || accountsComment.Match(content) || named(serverAccountsKey)
	if len(p.errors) > 0 || !p.extended() && !p.newer && !marked && !slices.ContainsFunc(keepersKeys, named) {
		return content
	}
	if basic := []byte(p.render(root, "") + "\n"); reflect.DeepEqual(proxiesView(FromKeepers(basic)), proxiesView(content)) {
		return basic
	}
	return content
}

// hasBackup tells the section from the same word in a name or a comment.
func hasBackup(content []byte) bool {
	c, err := Parse(content, Options{Dev: true})
	return err == nil && c.HasBackup()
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
			lines := "\n" + indent + "-" + f.render(entry, indent+"  ")
			if f.onlyServerOwned(entry) {
				lines = hideAccounts(lines)
			}
			b.WriteString(lines)
		}
		return cmp.Or(b.String(), " []")
	case *ast.MappingNode:
		if len(n.Values) == 0 {
			return " {}"
		}
		for _, v := range n.Values {
			if key, value := v.Key.GetToken().Value, f.render(v.Value, indent+"  "); !slices.Contains(keepersKeys, key) && value != "" {
				if slices.Contains(newerKeys, key) {
					key = newerMark + key
				} else if slices.Contains(level20Keys, key) {
					key = level20Mark + key
				} else if key == editionKey {
					key = editionMark + key
				}
				line := "\n" + indent + key + ":"
				if key == serverAccountsKey || f.onlyServerOwned(v.Value) {
					line = hideAccounts(line)
				}
				b.WriteString(line + value)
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
	forget := func(s *Switch) {
		s.AutoClone, s.CloneAlone, s.CrossZoneAck, s.Prefer, s.Never = false, false, false, "", ""
		s.VerifyEvery, s.FailoversPerHour = 0, 0
		s.WriteAlone = false
	} // only keepers act on these
	c.Warnings, c.digest, c.explicit = nil, "", nil
	c.doubts, c.ambiguous, c.later = nil, nil, false
	c.Notify, c.ServiceAddress = nil, ""
	forget(&c.Switch)
	for i := range c.HostGroups {
		forget(&c.HostGroups[i].Switch)
		c.HostGroups[i].Observers = nil
		c.HostGroups[i].Settings = nil
		c.HostGroups[i].Backup = api.BackupPolicy{}
		c.HostGroups[i].Flavor = cmp.Or(c.HostGroups[i].Flavor, api.FlavorMariaDB)
	}
	return c
}
