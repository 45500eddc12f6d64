package conf

import (
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// readCandidates reads prefer or never, and joins the canonical addresses with commas. With an empty list, a host
// group overrides the list of the switch section.
func readCandidates(m *mapping, name string) optional[string] {
	if !m.has(name) {
		return optional[string]{}
	}
	var addresses []string
	for _, e := range m.addresses(name) {
		ds, err := ParseDatasource(e.text)
		if err != nil {
			m.refuse(e, err)
			continue
		}
		addresses = append(addresses, ds.Address)
	}
	list := strings.Join(addresses, ",")
	if n := m.fields[name]; list == "" {
		m.respell(n, "")
	} else if n.Type() == ast.SequenceType {
		m.respell(n, strconv.Quote(list))
	}
	return given(list)
}

// checkCandidates warns of the addresses in a section's prefer and never that can have no effect. groups are the host
// groups that the section applies to, and scope names them.
func checkCandidates(section *mapping, s Switch, groups []HostGroup, scope string) {
	for _, name := range []string{"prefer", "never"} {
		if !section.has(name) {
			continue
		}
		for _, address := range s.candidates(name) {
			why := ""
			switch i := slices.IndexFunc(groups, func(g HostGroup) bool { return g.IndexOf(address) >= 0 }); {
			case i < 0:
				why = "it is not in the write list of " + scope + "; spell it as write does"
			case !slices.Contains(groups[i].Switch.candidates(name), address):
				why = "host group " + groups[i].Name + " has its own " + name + ", which replaces this list"
			case name == "prefer" && slices.Contains(groups[i].Switch.candidates("never"), address):
				why = "it is in never too"
			default:
				continue
			}
			section.warnf(section.where(name), section.keyPath(name), "%s has no effect: %s", address, why)
		}
	}
}

// candidates returns the addresses of prefer or never.
func (s Switch) candidates(name string) []string {
	list := s.Never
	if name == "prefer" {
		list = s.Prefer
	}
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}
