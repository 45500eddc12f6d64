package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// The agent resets the binary log to take back an errant FLUSH. Replication must not wait for the storage, so hard links
// hold the files until they are archived. The links lie beside the files, where a directory could count as a database.

// heldRetry is the pause between two attempts to archive the held files.
const heldRetry = 2 * time.Second

// heldPrefix has the file's inode, because a reset reuses names.
var heldPrefix = regexp.MustCompile(`^zero-held-\d+-`)

// base returns the name that the server gave the file.
func (f *logFile) base() string { return heldPrefix.ReplaceAllString(f.info.Name(), "") }

// hold links the files that a reset is about to delete. The new binary log begins with the state next.
func (h *host) hold(paths []string, next mysql.GTIDState) error {
	if h.Storage == nil && !readLedger(h.Dir, h.Logger).HadStorage {
		return nil
	}
	defer h.holding.Store(true)
	for _, path := range paths {
		info, err := os.Stat(path)
		if err == nil {
			err = os.Link(path, fmt.Sprintf("%s/zero-held-%d-%s", filepath.Dir(path), info.Sys().(*syscall.Stat_t).Ino, info.Name()))
		}
		if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("keep the binary logs for their backup: %w", err)
		}
	}
	h.purged.Store(next)
	return nil
}

// drainHeld moves held files to the configured storage until ctx ends.
func (h *host) drainHeld(ctx context.Context) {
	h.holding.Store(true) // an earlier agent may have left files
	for tick, warned := time.Tick(heldRetry), false; ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		group, err := h.Group()
		if err != nil || !h.holding.Swap(false) {
			continue
		}
		left, err := h.archiveHeld(ctx, h.uploader(Archive{h.Storage, group}))
		if left || err != nil {
			h.holding.Store(true)
		}
		failed := left && err != nil && ctx.Err() == nil // the agent reports a server that does not answer
		if failed {
			h.metrics.failures.WithLabelValues("held").Inc()
		}
		if failed && !warned {
			h.Logger.Warn("the binary logs from before a reset are not archived yet, and stay on the disk", "error", err)
		}
		warned = failed
	}
}

// archiveHeld archives and removes the held files, and reports whether it has seen a file that stays.
func (h *host) archiveHeld(ctx context.Context, up *uploader) (left bool, err error) {
	current, err := h.files.Committed(ctx)
	if err != nil {
		return false, err
	}
	dir := filepath.Dir(current.Path)
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !heldPrefix.MatchString(e.Name()) || !e.Type().IsRegular() {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if sameFile(path, filepath.Join(dir, heldPrefix.ReplaceAllString(e.Name(), ""))) { // the reset has not happened
			left = true
			continue
		}
		if err := up.archiveWhole(ctx, path); torn(err) {
			h.reportGap(err.Error())
		} else if err != nil {
			return true, err
		}
		if err := os.Remove(path); err != nil {
			return true, err
		}
	}
	return left, err
}

func sameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// archiveWhole uploads and verifies the readable part of a file that no server writes.
func (u *uploader) archiveWhole(ctx context.Context, path string) error {
	f, err := openLog(path, math.MaxInt64)
	if err != nil {
		return err
	}
	defer f.Close()
	if f.id == "" {
		return nil
	}
	c, err := u.load(ctx, f)
	if err != nil {
		return err
	}
	if err = c.extend(ctx, f, 1); err != nil && !torn(err) {
		return err
	}
	return cmp.Or(c.verifyAll(ctx, f, 1), err)
}
