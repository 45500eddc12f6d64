package conf

import "slices"

// leastWithoutPool is the lowest max_conn that older programs accept.
const leastWithoutPool = 1024

// readPool reads a host group's key pool, and judges the limits that depend on it.
func readPool(m *mapping, g *HostGroup) {
	g.Pool, g.poolGiven = m.boolean("pool").or(false), m.has("pool")
	if g.Pool {
		return
	}
	if g.MaxConn < leastWithoutPool {
		m.fail("max_conn", "is %d; must be %d to %d connections", g.MaxConn, leastWithoutPool, m.key("max_conn").highest)
		g.MaxConn = leastWithoutPool
	}
	for _, name := range []string{"max_conn", "init_conn"} {
		if m.has(name) {
			m.warnf(m.where(name), m.keyPath(name), "has no effect without pool: true")
		}
	}
}

// NeedsRouting reports whether the document has a key that programs below feature level 13 cannot parse.
func (c *Config) NeedsRouting() bool {
	return c.routing || c.hasUserKeys() || c.StopService.Active || slices.ContainsFunc(c.HostGroups, func(g HostGroup) bool { return g.poolGiven })
}
