package agent

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/mysql"
)

// fenceWitness tells the lease whether the server may outlive it (R43). It sends only one query of its own, because its first
// answer must come before the kill. The rest is from the regular checks.
type fenceWitness struct {
	*Agent
	own *mysql.Server
}

func (w fenceWitness) Known() (lease.Look, error) {
	grants := w.contact.Grants()
	if len(grants) == 0 || !w.own.ManagesSemiSync() {
		return lease.Look{}, errors.New("no keeper is known to manage its semi-sync")
	}
	now := w.server.Status()
	look := lease.Look{SemiSync: now.LastSemiSync, Age: time.Since(now.ProbedAt), Grant: grants[0], Newest: w.failsafe.Newest(grants[0].HostGroup)}
	look.Address, look.Stranger = w.db.Address(), w.strangers.Suspected()
	look.Stalled = now.Stalled > 0 || w.lease.DiskHung() > 0
	return look, nil
}

func (w fenceWitness) Pending(ctx context.Context) (bool, error) {
	defer w.server.Recheck()
	return (*database.Server)(w.own).Greeted().FencePending(ctx)
}
