package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/firstwrite"
	"github.com/zerokeeper/zero/agent/mysql"
)

// firstWriter gives a new group the position that a switch needs.
func (a *Agent) firstWriter(db *mysql.Server) firstwrite.Writer {
	return firstwrite.Writer{
		State: a.server.State, Log: a.log,
		Leads: func() bool {
			g := a.locator.Place().Grant
			return g.Open && g.Primary.Address == db.Address() && len(g.Members) > 1 && a.lease.Holds() == nil
		},
		Write: func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, a.cfg.RoleTimeout)
			defer cancel()
			defer a.server.Recheck()
			return mysql.WriteFirst(ctx, db, a.toWrite(a.lease))
		},
	}
}
