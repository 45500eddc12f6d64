package clone

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/transport/wait"
)

// recordLimit bounds one attempt to record a copy, and the pause before the next.
const recordLimit = 10 * time.Minute

// recordCopies tells the archive of each committed copy until ctx ends. It runs beside the steps, so that no copy waits for a storage.
func (w *Rewinder) recordCopies(ctx context.Context) {
	for pause := time.Duration(0); ; {
		var again <-chan time.Time
		if err := w.recordCopy(ctx); err != nil {
			pause = wait.Backoff{Min: poll, Max: recordLimit}.After(pause)
			again = time.After(pause)
			if pause > outagePause && ctx.Err() == nil { // the agent may write only once it has heard of the commit
				w.cfg.Logger.Warn("the archive has no record of the copy yet, so `zeroctl backup verify` may report a gap", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-w.copied:
			pause = 0
		case <-again:
		}
	}
}

func (w *Rewinder) recordCopy(ctx context.Context) error {
	j := w.journal()
	if j.Unrecorded.IsZero() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recordLimit)
	defer cancel()
	a, err := w.cfg.Binlogs.Archive(j.Group)
	if err == nil {
		err = history.SourceCopy{Time: j.Unrecorded, Replaced: j.Past, To: j.Position}.Record(ctx, a, cmp.Or(j.SourceState, j.Position))
	}
	if err != nil && !errors.Is(err, backup.ErrNoStorage) {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.now.ID != j.ID {
		return nil
	}
	w.now.Unrecorded = time.Time{}
	return w.save(w.now)
}
