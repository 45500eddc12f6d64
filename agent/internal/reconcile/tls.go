package reconcile

import (
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// withTLS amends the plan for a replica of primary whose TLS fails, or lacks a setting of the agent. Replication is set
// up again once the agent's own login with the settings works. Until then a running replica goes on.
func (l *Loop) withTLS(p plan, primary api.Datasource, r *mysql.Replication) plan {
	if l.NoTLS || p.do != nothing || p.paused || p.unfit || r == nil || r.Source() != primary.Address {
		return p
	}
	switch {
	case errors.Is(r.Err(), mysql.ErrTLS):
		p.do = followIfLoginWorks
	case p.alarm == "" && l.Database.LacksTLS(r):
		p.do, p.alarm = followIfLoginWorks, "replication lacks TLS settings that its agent was given"
	}
	return p
}
