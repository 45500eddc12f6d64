package history

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"go.etcd.io/bbolt"
)

const (
	copySuffix = ".new"
	// reclaimPause follows a failure, because a copy delays this keeper's appends.
	reclaimPause = time.Hour
)

// reclaim gives back the disk space that the history no longer needs. The caller is the only one, and calls once a round.
func (f *file) reclaim(ctx context.Context) {
	if f.cfg.Dir == "" || time.Now().Before(f.reclaimAfter) {
		return
	}
	err := f.use(ctx, func() error {
		err := removeIfThere(f.path() + copySuffix) // of a keeper that died while it copied
		u := f.usage.Load()
		if uint64(u.Created) <= f.expiry() { // every value of the file before this one has expired
			err = errors.Join(err, removeIfThere(f.path()+damagedSuffix))
		}
		if err == nil && u.size-f.cfg.MaxBytes > f.cfg.MaxBytes/4 && u.used <= f.cfg.MaxBytes {
			err = f.shrink(u.used)
		}
		return err
	})
	if err != nil && ctx.Err() == nil {
		f.reclaimAfter = time.Now().Add(reclaimPause)
		f.cfg.Log.Warn("the history cannot give back disk space", "next_try_in", reclaimPause, "error", err)
	}
}

// shrink replaces the file with a copy that has no free pages, because bbolt never truncates a file.
// The next use opens the copy, and syncs the directory before any write. The caller is inside use.
func (f *file) shrink(used int64) error {
	free, err := f.cfg.free(f.handle.Fd())
	if err != nil {
		return fmt.Errorf("check the volume of %s: %w", f.path(), err)
	}
	if need := used + f.cfg.KeepFree; free < need {
		return fmt.Errorf("a smaller copy of %s needs %d MiB free, and the volume has %d MiB: free some space, or lower --history-max-size", f.path(), need>>20, free>>20)
	}
	path := f.path() + copySuffix
	if err = compactInto(path, f.db); err == nil {
		err = f.closeDB()
	}
	if err == nil {
		err = os.Rename(path, f.path())
	}
	if err != nil {
		return errors.Join(fmt.Errorf("shrink %s: %w", f.path(), err), removeIfThere(path))
	}
	f.cfg.Log.Info("the history file has shrunk to its size limit", "bytes", used)
	return nil
}

// compactInto syncs after every few MiB, so that Raft's syncs on the same volume never wait for the whole copy.
func compactInto(path string, from *bbolt.DB) (err error) {
	to, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Millisecond})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	to.AllocSize = from.AllocSize
	return bbolt.Compact(to, from, trimBytes)
}

func removeIfThere(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
