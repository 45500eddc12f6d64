package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// The agent resets the binary log to take back an errant FLUSH. Replication must not wait for the storage, so hard links
// hold the files until they are archived. The links lie beside the files, where a directory could count as a database.

// heldRetry is the pause between two attempts to archive the held files.
const heldRetry = 2 * time.Second

// heldPrefix has the file's inode, because a reset reuses names. The length to archive follows.
var heldPrefix = regexp.MustCompile(`^zero-held-\d+-(\d{1,18})-`)

// base returns the name that the server gave the file.
func (f *logFile) base() string { return heldPrefix.ReplaceAllString(f.info.Name(), "") }

// hold links the files that a reset is about to delete. The new binary log begins with the state next.
func (h *host) hold(ctx context.Context, paths []string, next mysql.GTIDState) error {
	if h.Storage == nil && !readSavedState(h.Dir, h.Logger).HadStorage {
		return nil
	}
	defer h.holding.Store(true)
	clean := false // no errant transaction precedes the file seen last
	for _, path := range slices.Backward(paths) {
		info, err := os.Stat(path)
		if err == nil {
			end := info.Size()
			if !clean {
				end, clean = h.beforeErrant(ctx, path, end, next)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if end == 0 {
				continue
			}
			err = os.Link(path, fmt.Sprintf("%s/zero-held-%d-%d-%s", filepath.Dir(path), info.Sys().(*syscall.Stat_t).Ino, end, info.Name()))
		}
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) { // no retry helps, and the source has the transactions
			h.reportGap("the agent may not keep the binary logs during a reset: " + err.Error())
			break
		}
		if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("keep the binary logs for their backup: %w", err)
		}
	}
	h.purged.Store(next.Set())
	h.behind.Store(true)
	h.Logger.Warn("files named zero-held-* keep the old binary logs on the disk until their backup", "files", len(paths))
	return nil
}

// beforeErrant returns the offset of a file's first transaction that kept lacks, or size. That transaction is not
// held, because its GTID may also name a real write. clean means that kept has all earlier files' transactions.
func (h *host) beforeErrant(ctx context.Context, path string, size int64, kept mysql.GTIDState) (end int64, clean bool) {
	file, err := atrest.Open(path, mysql.KeyFinder(ctx, h.Server))
	if errors.Is(err, atrest.ErrKey) { // a later upload with the key would archive the errant transaction
		h.reportGap(err.Error())
		return 0, false
	}
	if err != nil {
		return size, false // the upload reports an unreadable file
	}
	defer file.Close()
	r, err := binlog.NewReader(file.All())
	if err != nil {
		return size, false
	}
	end = size
	for t, err := r.Next(); err == nil && ctx.Err() == nil; t, err = r.Next() {
		if t.GTID.Seq > kept[mysql.Origin{Domain: t.GTID.Domain, Server: t.GTID.Server}] {
			end = min(end, t.From)
		} else if end < size {
			h.reportGap(fmt.Sprintf("%s follows an errant transaction in %s", t.GTID, path))
			break
		}
	}
	return end, kept.Contains(r.Initial())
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
		left := false
		current, err := h.files.Committed(ctx)
		if err == nil {
			left, err = h.archiveHeld(ctx, h.uploader(h.Storage, group), filepath.Dir(current.Path))
		}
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

// heldLife is how long held files wait on a host without a storage. Backups may return, or a request may name a storage.
const heldLife = 7 * 24 * time.Hour

// expireHeld deletes the held files that nobody has archived in time, until ctx ends.
func (h *host) expireHeld(ctx context.Context) {
	for wait.Sleep(ctx, time.Hour) {
		current, err := h.files.Committed(ctx)
		if err != nil {
			continue // the agent reports a server that does not answer
		}
		h.draining.Lock()
		deleted, err := deleteHeld(filepath.Dir(current.Path), time.Now().Add(-heldLife))
		h.draining.Unlock()
		if deleted > 0 || err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, fs.ErrNotExist) { // such an agent has held nothing
			h.Logger.Warn("giving up the binary logs from before a reset, because backups are off", "files", deleted, "error", err)
		}
	}
}

// deleteHeld deletes the files that were held before a time. Linking a file sets its ctime.
func deleteHeld(dir string, before time.Time) (deleted int, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !heldPrefix.MatchString(e.Name()) || !e.Type().IsRegular() {
			continue
		}
		var stat unix.Stat_t
		path := filepath.Join(dir, e.Name())
		failure := unix.Lstat(path, &stat)
		if failure == nil && time.Unix(stat.Ctim.Unix()).Before(before) {
			if failure = os.Remove(path); failure == nil {
				deleted++
			}
		}
		err = cmp.Or(err, failure)
	}
	return deleted, err
}

// archiveHeld archives and removes the held files, and reports whether it has seen a file that stays.
func (h *host) archiveHeld(ctx context.Context, up *uploader, dir string) (left bool, err error) {
	h.draining.Lock()
	defer h.draining.Unlock()
	defer func() { h.behind.Store(err != nil) }()
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		prefix := heldPrefix.FindStringSubmatch(e.Name())
		if prefix == nil || !e.Type().IsRegular() {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if sameFile(path, filepath.Join(dir, e.Name()[len(prefix[0]):])) { // the reset has not happened
			left = true
			continue
		}
		end, _ := strconv.ParseInt(prefix[1], 10, 64) // 18 digits fit
		h.behind.Store(true)
		failure := up.archiveUpTo(ctx, h.factsOf(mysql.CommittedEnd{}), path, end)
		switch {
		case errors.Is(failure, store.ErrUnavailable):
			return true, failure
		case torn(failure), errors.Is(failure, binlog.ErrEncrypted):
			h.reportGap(failure.Error())
			fallthrough
		case failure == nil:
			failure = os.Remove(path)
		}
		left, err = left || failure != nil, cmp.Or(err, failure)
	}
	return left, err
}

func sameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// archiveUpTo uploads and verifies the readable part of a file that no server writes.
func (u *uploader) archiveUpTo(ctx context.Context, facts logFacts, path string, end int64) error {
	f, err := facts.open(path, end, nil)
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
