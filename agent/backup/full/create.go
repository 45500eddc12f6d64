package full

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/internal/tablelist"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/internal/fullcopy"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	phaseCopy     = "copy"
	phaseVerify   = "verify"
	phaseManifest = "manifest"

	watchInterval = 250 * time.Millisecond
	lockedStall   = 5 * time.Second // the longest wait for the storage while the server's clients wait for the backup
	silence       = time.Hour       // the longest wait for output of mariadb-backup
)

var (
	errStalled = errors.New("the storage stalled while the backup held locks, so the backup gave way")
	errSilent  = errors.New("mariadb-backup wrote nothing for an hour")
)

// copier is the part of a backup that differs between MariaDB and MySQL.
type copier interface {
	// copy writes the parts of m, and records in m what they hold.
	copy(ctx context.Context, a backup.Archive, m *Manifest, task *api.TaskReport) error
}

func (b *Backups) copierFor(version string) copier {
	if v, err := mysql.ParseVersion(version); err == nil && v.Flavor == mysql.MySQL {
		return cloneLocal{b}
	}
	return streamed{b}
}

// create takes the backup m, and keeps task up to date.
func (b *Backups) create(ctx context.Context, a backup.Archive, m *Manifest, task *api.TaskReport) (err error) {
	if m.Provenance, err = b.cfg.Server.Provenance(ctx); err != nil {
		return err
	}
	if err := noteUnfinished(ctx, a, m.ID); err != nil {
		return err
	}
	if err := b.copierFor(m.Version).copy(ctx, a, m, task); err != nil {
		return err
	}
	if err := b.cfg.Unfiltered(ctx); err != nil { // a filter may have been set during the copy
		return err
	}
	source := cmp.Or(m.Source, &Source{})
	tables, err := b.describe(ctx, a, source)
	if err != nil {
		return err
	}
	m.Source = source
	if len(tables.Memory) > 0 {
		task.Lacks = "the rows of MEMORY tables (" + omittedtables.List(tables.Memory) + ")"
		b.cfg.Logger.Warn("the full backup has no rows of MEMORY tables", "tables", omittedtables.List(tables.Memory))
	}
	task.Phase, task.Bytes, task.Position = phaseVerify, m.Size, m.GTID
	b.record(*task)
	if err := m.Verify(ctx, a); err != nil {
		return err
	}
	task.Phase = phaseManifest
	b.record(*task)
	return history.Retry(ctx, func() error { return store.PutJSON(ctx, a.Store, manifestKey(a, m.ID), m) })
}

// upload stores the output of produce as the parts of m. It reports the progress, and ends a stream that is stuck.
func (b *Backups) upload(ctx context.Context, a backup.Archive, m *Manifest, task *api.TaskReport, produce func(context.Context, io.Writer) error) error {
	ctx, abort := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer abort(nil)
	out, progress := &meter{}, b.progress(task)
	watcher.Go(func() { abort(out.watch(ctx, progress)) })
	err := m.write(ctx, a, func(w io.Writer) error {
		out.to = w
		err := produce(ctx, out)
		m.Size = out.bytes.Load()
		return err
	})
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// progress returns the function that reports the bytes of a step, which begins now.
func (b *Backups) progress(task *api.TaskReport) func(bytes int64) {
	began := time.Now()
	return func(bytes int64) {
		task.Bytes, task.Rate = bytes, int64(float64(bytes)/time.Since(began).Seconds())
		b.cfg.Report(*task)
	}
}

// streamed is the copier for MariaDB. The stream of mariadb-backup goes straight to the storage.
type streamed struct{ *Backups }

func (b streamed) copy(ctx context.Context, a backup.Archive, m *Manifest, task *api.TaskReport) error {
	ctx, release, err := b.cfg.Lend(ctx)
	if err != nil {
		return err
	}
	defer release()
	names := tablelist.List{}
	if err := b.listFiles(ctx, names); err != nil { // a DROP may wait for the end of the copy
		return err
	}
	return b.upload(ctx, a, m, task, func(ctx context.Context, w io.Writer) error {
		at, err := fullcopy.Stream(ctx, b.cfg.Server, b.cfg.Login, w, b.cfg.Logger)
		if err != nil {
			return err
		}
		if err := b.listFiles(ctx, names); err != nil {
			return err
		}
		return cmp.Or(b.locate(ctx, m, at), m.setNames(a, names))
	})
}

// locate records the backup's place in the history. mariadb-backup reports gtid_current_pos, which a replica advances
// only after a commit. The binary log is exact.
func (b streamed) locate(ctx context.Context, m *Manifest, at mariabackup.Position) (err error) {
	if m.Provenance, err = b.cfg.Server.Provenance(ctx); err != nil {
		return err
	}
	m.Ended = time.Now().UTC()
	reported, err := mysql.ParseGTIDPos(at.GTID)
	if err != nil {
		return fmt.Errorf("the position from mariadb-backup: %w", err)
	}
	logged, err := b.cfg.Server.LoggedAt(ctx, at.File, at.Offset)
	if err != nil {
		return err
	}
	for domain, last := range reported {
		if _, ok := logged[domain]; !ok { // no archived log would continue this backup
			return fmt.Errorf("the binary log lacks the domain of %s: write one transaction in that domain on the primary, and repeat the backup", last)
		}
	}
	m.GTID = logged.Merge(reported).String()
	return nil
}

// meter observes the stream on its way to the storage.
type meter struct {
	to                        io.Writer
	bytes                     atomic.Int64
	writing, locked, spooling atomic.Bool
}

// Hurry implements mariabackup.Hurried.
func (m *meter) Hurry() { m.locked.Store(true) }

// Spooling implements fullcopy.Spooled.
func (m *meter) Spooling(on bool) { m.spooling.Store(on) }

func (m *meter) Write(p []byte) (int, error) {
	m.writing.Store(true)
	defer m.writing.Store(false)
	m.bytes.Add(int64(len(p)))
	return m.to.Write(p)
}

// watch reports the progress until ctx ends or the stream is stuck.
func (m *meter) watch(ctx context.Context, report func(bytes int64)) error {
	var bytes int64
	for moved := time.Now(); wait.Sleep(ctx, watchInterval); report(bytes) {
		switch now := m.bytes.Load(); {
		case now != bytes:
			bytes, moved = now, time.Now()
		case m.locked.Load() && !m.spooling.Load() && m.writing.Load() && time.Since(moved) > lockedStall:
			return errStalled
		case time.Since(moved) > silence:
			return errSilent
		}
	}
	return nil
}
