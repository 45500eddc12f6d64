package conf

import "slices"

// readObservers reads a host group's observers. The group's datasources and policy are known.
func readObservers(m *mapping, g *HostGroup) (list []string) {
	for _, e := range m.addresses("observers") {
		switch ds, err := ParseDatasource(e.text); {
		case err != nil:
			m.refuse(e, err)
		case g.IndexOf(ds.Address) < 0:
			m.errorf(e.at, e.path, "%s is not in write; list it there too, spelled the same", ds.Address)
		case slices.Contains(list, ds.Address):
			m.errorf(e.at, e.path, "%s is in this list already", ds.Address)
		default:
			list = append(list, ds.Address)
		}
	}
	switch others := len(g.Write) - len(list); {
	case len(list) == 0:
	case others == 0:
		m.fail("observers", "names every server; one must be the primary")
	case others == 1 && g.Switch.Policy == PolicyLossless:
		m.fail("observers", "leaves no replica that acknowledges, so every write would wait; add a replica, or set policy: %s", PolicyAvailable)
	}
	for _, address := range g.Switch.candidates("prefer") {
		if slices.Contains(list, address) {
			m.warnf(m.where("observers"), m.keyPath("observers"), "%s is in prefer, which has no effect on a read replica", address)
		}
	}
	return list
}
