package conf

import "github.com/zerokeeper/zero/transport/api"

// readFlavor reads a host group's flavor. Proxies get the key only for MySQL, because older ones refuse it.
func readFlavor(m *mapping) string {
	flavor, given := m.text("flavor")
	switch {
	case !given, flavor == api.FlavorMySQL:
	case flavor == api.FlavorMariaDB:
		m.respell(m.fields["flavor"], "")
	default:
		m.fail("flavor", "must be %s", m.key("flavor").Range)
	}
	return flavor
}
