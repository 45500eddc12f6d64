package agent

import (
	"cmp"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// rememberedFlavor returns the flavor that a starting agent expects, or "" if only the keepers can say. A MySQL server
// that was refused last time is not fenced before it has been examined again.
func rememberedFlavor(m rolestate.Memory) mysql.Flavor {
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
