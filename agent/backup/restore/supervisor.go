package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/hold"
	"github.com/zerokeeper/zero/agent/backup/internal/retry"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// DefaultPatience is how long a restore waits for a storage that fails or throttles.
	DefaultPatience = 15 * time.Minute

	progressInterval = time.Second
	roomInterval     = 100 * time.Millisecond
	// leastRoom ends a restore before MariaDB meets a full disk, on which it waits without a limit.
	leastRoom = 8 << 20
)

// supervisor runs beside a restore. It waits out the storage's outages, holds the backup, watches the disk and reports the progress.
type supervisor struct {
	meter
	stage    *stage
	reserve  int64
	archive  backup.Archive // does not wait
	storage  *retry.Store
	patience time.Duration
	hold     *hold.Hold

	telling  sync.Mutex // the callbacks run one at a time
	progress func(Progress)

	watchers sync.WaitGroup
	ctx      context.Context
	abort    context.CancelCauseFunc
}

// supervise starts the supervisor, and routes the request's storage and phases through it. The restore runs in the returned context.
func (r *Request) supervise(ctx context.Context, s *stage) context.Context {
	e := &supervisor{stage: s, reserve: max(r.Reserve, leastRoom), archive: r.Archive, patience: cmp.Or(r.Patience, DefaultPatience), progress: r.Progress}
	e.storage = retry.NewStore(r.Archive.Store, e.patience)
	e.ctx, e.abort = context.WithCancelCause(ctx)
	announce := r.Phase
	r.supervisor, r.Archive.Store, r.Phase = e, e.storage, func(phase string) {
		e.telling.Lock()
		e.begin(phase)
		if announce != nil {
			announce(phase)
		}
		e.telling.Unlock()
		e.tell()
	}
	e.watchers.Go(func() {
		for wait.Sleep(e.ctx, progressInterval) {
			e.tell()
		}
	})
	e.watchers.Go(func() {
		for wait.Sleep(e.ctx, roomInterval) {
			if err := e.needs(0); errors.Is(err, ErrDirectory) {
				e.abort(err)
			}
		}
	})
	return e.ctx
}

func (e *supervisor) tell() {
	if e.progress == nil {
		return
	}
	var waiting string
	if since, cause := e.storage.Waiting(); cause != nil {
		waiting = fmt.Sprintf("waiting for the storage (%s of at most %s): %v", time.Since(since).Round(time.Second), e.patience, cause)
	}
	e.telling.Lock()
	defer e.telling.Unlock()
	e.progress(e.reading(waiting))
}

// needs fails if so many more bytes would cut into the reserve.
func (e *supervisor) needs(bytes int64) error {
	disk, err := durable.VolumeOf(e.stage.dir)
	if err != nil {
		return err
	}
	if disk.Free < bytes+e.reserve {
		need := "the restore"
		if bytes > 0 {
			need = fmt.Sprintf("the backup needs %d MiB, and the restore", bytes>>20)
		}
		return fmt.Errorf("%w: %s has %d MiB free; %s must leave %d MiB: free some space, or choose another disk",
			ErrDirectory, e.stage.dir, disk.Free>>20, need, e.reserve>>20)
	}
	return nil
}

// holdAll keeps the whole archive from expiring. The listing waits for the storage, because the write must not:
// some read-only storages answer a write as they would during an outage.
func (e *supervisor) holdAll(ctx context.Context) error {
	if _, err := e.storage.List(ctx, hold.Dir(e.archive)); err != nil {
		return err
	}
	e.hold = hold.Take(ctx, e.archive)
	return nil
}

// unheld returns a warning if the backup may expire, or "".
func (e *supervisor) unheld() string {
	if e.hold == nil || e.hold.Err() == nil {
		return ""
	}
	return fmt.Sprintf("this restore cannot hold its backup, so the retention may delete the backup meanwhile: %v", e.hold.Err())
}

// finish stops the supervisor, and returns the restore's error. A full disk replaces the errors that it has caused.
func (e *supervisor) finish(err error) error {
	if cause := context.Cause(e.ctx); err != nil && errors.Is(cause, ErrDirectory) {
		err = cause
	} else if full := e.needs(0); err != nil && errors.Is(full, ErrDirectory) && !errors.Is(err, ErrDirectory) {
		err = fmt.Errorf("%w; it failed with: %v", full, err)
	}
	e.abort(nil)
	e.watchers.Wait()
	if e.hold != nil {
		e.hold.Release(e.ctx)
	}
	return err
}
