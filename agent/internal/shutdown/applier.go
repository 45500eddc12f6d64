package shutdown

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// applierWait bounds the wait for the applier's rollback, which the shutdown otherwise takes over.
	applierWait = 2 * time.Second
	// signalWait covers the time from the end of the hand-over to the server's signal.
	signalWait = 2 * time.Second
)

// Applier keeps a replica's long transaction from delaying its stop. MariaDB's shutdown lets parallel workers finish, which
// can take hours, and the replica acknowledges nothing meanwhile.
type Applier struct {
	RoleLock  *rolelock.Lock
	Interrupt func(context.Context) (busy bool, err error) // nil: the applier is left alone
	Log       hclog.Logger
}

// endBefore stops a busy applier, and calls proceed. It keeps the role lock until the server has its signal, because the reconcile
// loop would start the transaction again.
func (a Applier) endBefore(ctx context.Context, proceed func()) {
	if a.Interrupt == nil {
		proceed()
		return
	}
	whole, end := context.WithTimeout(ctx, applierWait+signalWait)
	defer end()
	giveUp := time.AfterFunc(applierWait, end)
	held, release, err := a.RoleLock.Take(whole, rolelock.Clone)
	giveUp.Stop()
	busy := false
	if err == nil {
		defer release()
		bounded, cancel := context.WithTimeout(held, applierWait)
		defer cancel()
		busy, err = a.Interrupt(bounded)
	}
	if err != nil {
		a.Log.Warn("the server's shutdown may wait for its applier", "error", err)
	}
	proceed()
	if busy {
		wait.Sleep(held, signalWait)
	}
}
