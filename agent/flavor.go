package agent

import (
	"cmp"

	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// rememberedFlavor returns the flavor that a starting agent expects, or "" if only the keepers can say. A MySQL server
// that was refused last time is not fenced before it has been examined again.
func rememberedFlavor(m memory.Memory) mysql.Flavor {
	if m.HostGroup == "" || m.Flavor == api.FlavorMySQL && m.ServerID == "" {
		return ""
	}
	return mysql.Flavor(cmp.Or(m.Flavor, api.FlavorMariaDB))
}

// takesPart passes the group's flavor on to the driver and the guard, and reports whether the server may obey the grants.
func (a *Agent) takesPart(grants []api.Grant) bool {
	now := a.server.Status()
	if len(grants) == 0 || a.lacks.flavors {
		return !now.Unsupported
	}
	group := mysql.Flavor(cmp.Or(grants[0].Flavor, api.FlavorMariaDB))
	a.db.ExpectFlavor(group)
	a.lease.ExpectFlavor(group)
	return !now.Unsupported && cmp.Or(now.Seen.Flavor, group) == group
}

// noteServer stores what the agent must know about a MySQL server while that is dead or has no transaction.
func noteServer(m memory.Memory, grant api.Grant, s mysql.State) memory.Memory {
	if m.Flavor = grant.Flavor; !s.Reachable || s.Flavor != mysql.MySQL {
		return m
	}
	m.BinlogIndex = s.BinlogIndex
	leads := grant.Primary.Address == m.Address && grant.Open
	switch follows := s.Replication != nil && s.Replication.Source() == grant.Primary.Address; {
	case s.GTIDBinlogState != "":
		m.Blank = ""
	case leads || follows:
		m.Blank = s.ServerUUID
	}
	return m
}

// hadGroupData reports whether anything shows that a server without a source has the group's data.
func hadGroupData(m memory.Memory, s mysql.State) bool {
	return s.GTIDBinlogState != "" || s.GTIDSlavePos != "" || m.Blank != "" && m.Blank == s.ServerUUID
}
