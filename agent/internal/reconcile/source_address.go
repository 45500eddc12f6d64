package reconcile

import (
	"cmp"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// withAddress amends the plan for a replica that needs its primary's last good address because DNS fails, or that can
// return to the name.
func withAddress(p plan, primary api.Datasource, r *mysql.Replication) plan {
	if p.do != nothing || p.paused || p.unfit || p.unmanaged || r == nil || r.Source() != primary.Address || !r.Readdress {
		return p
	}
	p.do, p.alarm = followIfLoginWorks, cmp.Or(p.alarm, "replication must change between the primary's name and its last good address")
	return p
}
