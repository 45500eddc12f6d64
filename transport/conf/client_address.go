package conf

import (
	"net"
	"slices"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/api"
)

// autoEdition is the first edition whose programs all know the value auto of client_address.
const autoEdition = 4

func (r *groupReader) readClientAddress(m *mapping, g *HostGroup) {
	const key = "client_address"
	r.routing = r.routing || m.has(key)
	word, isWord := m.fields[key].(*ast.StringNode)
	g.ClientAddressAuto = isWord && word.Value == "auto"
	g.ClientAddress = g.ClientAddressAuto || m.boolean(key).or(false)
	switch {
	case g.ClientAddress && g.Flavor == api.FlavorMySQL:
		m.fail(key, "needs MariaDB, because MySQL takes no PROXY header; limit each user with networks instead")
	case g.ClientAddressAuto && r.edition < autoEdition:
		m.fail(key, "is auto, which needs defaults version %d; run `zeroctl config edition` first", autoEdition)
	}
}

// DatabaseHosts returns the names or IP addresses of all servers' hosts, sorted.
func (c *Config) DatabaseHosts() (hosts []string) {
	for i := range c.HostGroups {
		for _, server := range c.HostGroups[i].Write {
			host, _, _ := net.SplitHostPort(server.Address) // Parse has checked it
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
