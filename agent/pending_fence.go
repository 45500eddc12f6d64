package agent

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/mysql"
)

// lookAtFence gathers what decides whether the server may outlive its lease (R43).
func (a *Agent) lookAtFence(ctx context.Context, db *mysql.Server) (lease.Look, error) {
	grants := a.contact.Grants()
	if len(grants) == 0 || !db.ManagesSemiSync() {
		return lease.Look{}, errors.New("no keeper is known to manage its semi-sync")
	}
	state, err := a.server.Probe(ctx)
	if err != nil {
		return lease.Look{}, err
	}
	look := lease.Look{SemiSync: state.SemiSync, Grant: grants[0], Newest: a.failsafe.Newest(grants[0].HostGroup)}
	look.Stranger, err = a.strangers.Present(ctx, db, grants[0])
	if err != nil {
		return lease.Look{}, err
	}
	look.Pending, err = mysql.FencePending(ctx, db)
	return look, err
}
