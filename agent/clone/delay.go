package clone

import (
	"context"
	"fmt"
)

// noteDelay stores the replica's MASTER_DELAY, which lives in the files that a clone replaces. The last one stays while the
// server is silent or has lost its source, because such a server needs a clone most.
func (r *Recipient) noteDelay(ctx context.Context) error {
	state, err := r.cfg.Server.State(ctx)
	if err != nil || state.Replication == nil && state.ReadOnly {
		return nil
	}
	var delay int64
	if state.Replication != nil {
		delay = state.Replication.SQLDelay
	}
	if delay == r.journal.read().DelayS {
		return nil
	}
	return r.journal.write(func(rec *record) { rec.DelayS = delay })
}

// restoreDelay gives the copy the old data's delay, before the copy applies anything.
func (r *Recipient) restoreDelay(ctx context.Context) error {
	delay := r.journal.read().DelayS
	if delay == 0 {
		return nil
	}
	if err := r.cfg.Server.SetDelay(ctx, delay); err != nil {
		return fmt.Errorf("restore MASTER_DELAY=%d: %w", delay, err)
	}
	r.cfg.Logger.Info("the copy keeps the server's delay", "seconds", delay)
	return nil
}
