package reconcile

import (
	"cmp"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// withAddress amends the verdict on a replica that needs its primary's last good address because DNS fails, or that can
// return to the name.
func withAddress(v verdict, primary api.Datasource, r *mysql.Replication) verdict {
	if v.do != nothing || v.quiet || v.unfit || v.alone || r == nil || r.Source() != primary.Address || !r.Readdress {
		return v
	}
	v.do, v.alarm = renew, cmp.Or(v.alarm, "replication must change between the primary's name and its last good address")
	return v
}
