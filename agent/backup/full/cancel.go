package full

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// order is a backup that was started.
type order struct {
	id     string
	wanted context.Context // ends when an operator cancels the backup
	slot   time.Time       // of the schedule; zero for a backup that was asked for
}

// Cancel gives up the task id, and returns at once. The task ends when its locks and its parts are gone.
func (b *Backups) Cancel(id string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.busy || b.ids[len(b.ids)-1] != id {
		return fmt.Errorf("the full backup %s does not run any more", id)
	}
	b.cancel()
	return nil
}

// skipped names the scheduled backup that was cancelled last. Without it another server would take that backup at once.
type skipped struct {
	Slot time.Time `json:"slot"`
}

func skippedKey(a backup.Archive) string { return key(a, "skipped.json") }

// skipIfCancelled must precede the release of the claim.
func (b *Backups) skipIfCancelled(ctx context.Context, a backup.Archive, o order) {
	if o.wanted.Err() == nil || o.slot.IsZero() {
		return
	}
	if err := store.PutJSON(ctx, a.Store, skippedKey(a), skipped{o.slot}); err != nil {
		b.cfg.Logger.Warn("the schedule will repeat the cancelled backup", "error", err)
	}
}

// wasSkipped takes an unreadable note for none, because that must not end the schedule.
func (b *Backups) wasSkipped(ctx context.Context, a backup.Archive, slot time.Time) bool {
	var last skipped
	if err := store.GetJSON(ctx, a.Store, skippedKey(a), &last); err != nil && !errors.Is(err, store.ErrNotFound) {
		b.cfg.Logger.Warn("the scheduled backup counts as not cancelled", "error", err)
	}
	return last.Slot.Equal(slot)
}
