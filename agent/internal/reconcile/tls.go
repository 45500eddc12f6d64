package reconcile

import (
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// withTLS amends the verdict on a replica of primary whose TLS fails, or lacks a setting of the agent. Replication is set
// up again once the agent's own login with the settings works. Until then a running replica goes on.
func (l *Loop) withTLS(v verdict, primary api.Datasource, r *mysql.Replication) verdict {
	if l.NoTLS || v.do != nothing || v.quiet || v.unfit || r == nil || r.Source() != primary.Address {
		return v
	}
	switch {
	case errors.Is(r.Err(), mysql.ErrTLS):
		v.do = renew
	case v.alarm == "" && l.Database.LacksTLS(r):
		v.do, v.alarm = renew, "replication lacks TLS settings that its agent was given"
	}
	return v
}
