package reconcile

import (
	"cmp"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// withLogin amends the plan for a replica whose stored password is about to end.
func withLogin(p plan, primary api.Datasource, r *mysql.Replication) plan {
	if p.do != nothing || p.paused || p.unfit || r == nil || r.Source() != primary.Address || !r.StaleLogin {
		return p
	}
	p.do, p.alarm = followIfLoginWorks, cmp.Or(p.alarm, "replication must log in with a new password")
	return p
}
