package backup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// purgeInterval is the time between two looks for old files. A short Config.PurgeAfter shortens it.
const purgeInterval = 10 * time.Minute

// PurgeError returns the error of the last scheduled purge or expiry, or "". A file that a guard keeps is no error.
func (b *Binlogs) PurgeError() string {
	return cmp.Or(b.schedule.failure(), b.expiry.failure())
}

// purgeOutcome is how the last run of a recurring purge has ended.
type purgeOutcome struct{ text atomic.Value }

func (o *purgeOutcome) failure() string {
	text, _ := o.text.Load().(string)
	return text
}

func (o *purgeOutcome) note(err error) {
	switch {
	case err == nil:
		o.text.Store("")
	case errors.Is(err, ErrBusy), errors.Is(err, ErrNotNow), errors.Is(err, mysql.ErrFiltered):
	case errors.Is(err, fs.ErrNotExist): // the server's own expiry was faster
	default:
		o.text.Store(err.Error())
	}
}

func (b *Binlogs) purgeOnSchedule(ctx context.Context) {
	for wait.Sleep(ctx, min(purgeInterval, b.host.PurgeAfter)) {
		paths, err := b.host.files.List(ctx)
		if err != nil {
			continue // other findings report a server that does not answer
		}
		if b.host.oldFiles(paths) > 0 && b.host.Unfiltered(ctx) == nil {
			_, err = b.await(ctx, Job{}, purgeOld)
		}
		b.schedule.note(err)
	}
}

func purgeOld(ctx context.Context, j *job) error {
	paths, err := j.settledFiles(ctx)
	if err != nil {
		return err
	}
	return j.purge(ctx, paths[:j.oldFiles(paths)+1], nil)
}

// oldFiles counts the closed files at the start of paths that are old enough for a scheduled purge.
func (h *host) oldFiles(paths []string) (n int) {
	for ; n < len(paths)-1; n++ {
		if info, err := os.Stat(paths[n]); err == nil && time.Since(info.ModTime()) < max(h.PurgeAfter, h.Retention) {
			break
		}
	}
	return n
}
