package full

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/retry"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// The pauses before a failed expiry is repeated.
	firstRepeat = 15 * time.Second
	lastRepeat  = time.Hour
	maxFailure  = 1000 // bytes of its error in a heartbeat
)

// expiry is what one attempt to expire leaves for the next.
type expiry struct {
	verified string      // the backup that was read whole, so that the older ones may go
	retiring Manifest    // the backup whose removal was begun
	indexed  func(error) // see backup.Reading
	failed   atomic.Value
}

// failure returns why the last two attempts have failed, or "". A single failure may be the moment of a failover.
func (e *expiry) failure() string {
	text, _ := e.failed.Load().(string)
	return text
}

// clean frees the storage after each successful backup, and repeats an expiry until it succeeds.
func (b *Backups) clean(ctx context.Context) {
	b.expiry.indexed = b.warnOnce(ctx, indexFailure)
	var a backup.Archive
	var again <-chan time.Time
	var pause time.Duration
	for {
		select {
		case <-ctx.Done():
			return
		case a = <-b.cleanup:
			b.expiry.verified = ""
		case <-again:
		}
		began, retention := time.Now(), b.cfg.Retention
		err := b.expiry.attempt(ctx, a, retention)
		if err != nil && ctx.Err() == nil {
			b.failures.Inc()
			b.cfg.Logger.Error("cannot remove old backups", "error", err)
		}
		if err == nil || retention == 0 { // without a retention, the bucket may forbid deletions on purpose
			again, pause = nil, 0
			b.expiry.failed.Store("")
			continue
		}
		if pause > 0 {
			b.expiry.failed.Store(clip.Head(err.Error(), maxFailure))
		}
		pause = wait.Backoff{Min: firstRepeat, Max: lastRepeat}.After(pause)
		again = time.After(max(pause, time.Since(began))) // an attempt may download a whole backup
	}
}

func (e *expiry) attempt(ctx context.Context, a backup.Archive, retention time.Duration) error {
	ctx, stop := progress.Watch(ctx, stallLimit)
	defer stop()
	a.Store = retry.NewStore(a.Store, patience)
	err := sweep(ctx, a, time.Now().Add(-abandoned))
	if retention > 0 {
		err = errors.Join(err, e.expire(ctx, a, time.Now().Add(-retention)))
	}
	return err
}
