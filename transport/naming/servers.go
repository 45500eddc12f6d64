package naming

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// Servers maps the servers' addresses to their names. A nil map names nothing.
type Servers map[string]string

// New leaves out a name that two servers share, because it would not tell them apart. The keepers remember the agent of a
// replaced host, so a server in one of the groups takes a name from those outside.
func New(agents []api.Agent, groups []api.Group) Servers {
	configured := map[string]bool{}
	for _, g := range groups {
		for _, d := range g.Datasources {
			configured[d.Address] = true
		}
	}
	addressesOf := map[string][]string{}
	for _, a := range agents {
		addressesOf[a.ID] = append(addressesOf[a.ID], a.Address)
	}
	names := Servers{}
	for name, addresses := range addressesOf {
		if len(addresses) > 1 {
			addresses = slices.DeleteFunc(addresses, func(address string) bool { return !configured[address] })
		}
		likeIndex := strings.Trim(name, "0123456789") == ""
		if len(addresses) == 1 && !likeIndex {
			names[addresses[0]] = name
		}
	}
	return names
}

// Of returns a server's name, or else its address.
func (s Servers) Of(address string) string { return cmp.Or(s[address], address) }

// In replaces the servers' addresses in a text, as [Replace] does.
func (s Servers) In(text string) string { return Replace(text, s.Of) }

// addressInText has an address as its second group. The first and the third show that the address must stay.
var addressInText = regexp.MustCompile("`[^`]*`|" + `"[\w.:\[\]-]+"|(tcp[46]? |->|--[\w-]+[ =]|[@/'])?((?:\[[0-9A-Fa-f:.]+\]|\w[\w.-]*):\d+)(/|@|->|:\d|\w)?`)

// Replace gives each host:port in a text to nameOf, and puts the result in its place. It leaves what a program may read:
// text in backticks, a quoted address, a flag's value, a path, a URL, an account and a network's error. It also leaves
// "db2 (10.0.0.2:3306)".
func Replace(text string, nameOf func(address string) string) string {
	var out strings.Builder
	done := 0
	for _, at := range addressInText.FindAllStringSubmatchIndex(text, -1) {
		start, end := at[4], at[5]
		if start != at[0] || end != at[1] {
			continue
		}
		name := nameOf(text[start:end])
		if strings.HasSuffix(text[:start], name+" (") {
			continue
		}
		out.WriteString(text[done:start] + name)
		done = end
	}
	return out.String() + text[done:]
}
