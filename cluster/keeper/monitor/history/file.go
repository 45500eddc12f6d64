package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/cluster/boltpages"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	fileName      = "history.db"
	damagedSuffix = ".damaged"
	releaseEvery  = 250 * time.Millisecond
)

var (
	errDamaged = errors.New("the history file is damaged")
	errClosed  = errors.New("the history file is closed")
)

// fileState is a file's durable state beside its blocks.
type fileState struct {
	Created  int64  `json:"created"`  // Unix nanoseconds; tells a file from its replacement
	Complete bool   `json:"complete"` // the file has copied what was acknowledged before its creation
	Values   int64  `json:"values"`
	Oldest   uint64 `json:"oldest"`  // the lowest stamp now
	Newest   uint64 `json:"newest"`  // the highest stamp ever
	Dropped  uint64 `json:"dropped"` // the highest stamp that retention removed
	Evicted  uint64 `json:"evicted"` // the highest stamp that the size limit removed
	Fence    uint64 `json:"fence"`   // no new block is acknowledged up to this stamp
	Cursor   uint64 `json:"cursor"`
}

// usage describes a file after its last write.
type usage struct {
	fileState
	size, used int64 // bytes with and without free pages
}

// file is this keeper's bbolt file. It opens on first use, and replaces itself after damage.
type file struct {
	cfg     *Config
	clock   *clock
	metrics *metrics
	usage   atomic.Pointer[usage]

	reclaimAfter time.Time // only reclaim uses it

	// turn admits one transaction, and guards the fields below. A panic can leave bbolt's own locks held,
	// so nothing may ever wait for those locks.
	turn     chan struct{}
	db       *bbolt.DB
	handle   *os.File
	closed   bool
	failure  error // of the last write
	released time.Time
}

func newFile(cfg *Config, c *clock, m *metrics) *file {
	f := &file{cfg: cfg, clock: c, metrics: m, turn: make(chan struct{}, 1)}
	f.usage.Store(&usage{})
	return f
}

func (f *file) path() string { return filepath.Join(f.cfg.Dir, cmp.Or(f.cfg.File, fileName)) }

// unused reports that nothing has needed the file yet.
func (f *file) unused() bool {
	return f.cfg.Used != nil && !f.cfg.Used() && f.usage.Load().Created == 0
}

// use runs work with the open file. Errors of the file have the code StoreOperation.
func (f *file) use(ctx context.Context, work func() error) error {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return fmt.Errorf("wait for the history file: %w", ctx.Err())
	}
	if f.closed {
		return errClosed
	}
	err := f.guarded(work)
	if errors.Is(err, errDamaged) {
		f.setAside(err)
	}
	if err != nil {
		return api.Errorf(api.StoreOperation, "%v", err)
	}
	return nil
}

// guarded turns bbolt's panics, and faults in its memory map, into errDamaged.
func (f *file) guarded(work func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			f.db = nil // Close could block, so the map stays until the process ends
			err = errors.Join(fmt.Errorf("%w: %v", errDamaged, p), f.handle.Close())
		}
	}()
	if f.db == nil {
		if err := f.open(); err != nil {
			return errors.Join(fmt.Errorf("open %s: %w", f.path(), err), f.closeDB())
		}
	}
	return work()
}

func (f *file) open() (err error) {
	if f.cfg.Dir != "" { // a cycle among the pages would overflow bbolt's stack, which ends the process
		err = boltpages.Check(f.path())
	}
	if errors.Is(err, unix.EIO) { // an unreadable sector
		return fmt.Errorf("%w: %v", errDamaged, err)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		f.db, err = bbolt.Open(f.path(), 0o600, &bbolt.Options{Timeout: time.Millisecond, OpenFile: f.openHandle})
	}
	if _, system := errors.AsType[unix.Errno](err); system || errors.Is(err, bolterrors.ErrTimeout) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w: %v", errDamaged, err)
	}
	f.db.AllocSize = 256 << 10
	u := usage{fileState: fileState{Created: time.Now().UnixNano()}}
	empty := false
	// A read suffices for an existing file. A write could fail on a full disk, and each retry would check all pages again.
	err = f.db.View(func(tx *bbolt.Tx) error {
		name, _ := tx.Cursor().First()
		if u.size, empty = tx.Size(), name == nil; empty {
			return nil
		}
		return tablesOf(tx).meta.getJSON(stateKey, &u.fileState)
	})
	if empty {
		err = f.db.Update(createTables)
	}
	if err == nil {
		f.publish(u)
	}
	return err
}

// openHandle makes a new file's name durable. Without a directory the file has no name.
func (f *file) openHandle(path string, flag int, mode fs.FileMode) (_ *os.File, err error) {
	if f.cfg.Dir == "" {
		if f.handle, err = os.CreateTemp("", fileName); err != nil {
			return nil, err
		}
		return f.handle, os.Remove(f.handle.Name())
	}
	dir, err := os.Open(f.cfg.Dir)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	if f.handle, err = os.OpenFile(path, flag, mode); err != nil {
		return nil, err
	}
	return f.handle, dir.Sync() // bbolt closes the handle after an error
}

func (f *file) setAside(cause error) {
	err := f.closeDB()
	if f.cfg.Dir != "" {
		err = errors.Join(err, os.Rename(f.path(), f.path()+damagedSuffix))
	}
	f.usage.Store(&usage{})
	f.metrics.damaged.Inc()
	f.cfg.Log.Error("the history file is damaged: this keeper rebuilds it from the other keepers",
		"kept_as", f.path()+damagedSuffix, "error", errors.Join(cause, err))
}

func (f *file) closeDB() error {
	db := f.db
	f.db = nil
	if db == nil {
		return nil
	}
	return db.Close()
}

func (f *file) close() error {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	f.closed = true
	return f.closeDB()
}

// view runs a short read transaction. Its rows are valid only during the call.
func (f *file) view(ctx context.Context, read func(*tables) error) error {
	return f.use(ctx, func() error {
		return f.db.View(func(tx *bbolt.Tx) error { return read(f.begin(tx)) })
	})
}

// write commits a change and the file's state. The caller is inside use.
func (f *file) write(change func(*tables) error) error {
	var u usage
	f.failure = f.db.Update(func(tx *bbolt.Tx) error {
		t := f.begin(tx)
		if err := change(t); err != nil {
			return err
		}
		t.Oldest = 0
		if id, _ := t.heads.Cursor().First(); id != nil {
			t.Oldest = order.Uint64(id)
		}
		u.fileState = t.fileState
		return t.meta.putJSON(stateKey, t.fileState)
	})
	if f.failure != nil {
		return f.failure
	}
	return f.db.View(func(tx *bbolt.Tx) error {
		u.size = tx.Size()
		f.publish(u)
		return nil
	})
}

func (f *file) publish(u usage) {
	stats := f.db.Stats() // FreeAlloc is 0 until the first write
	u.used = u.size - int64(stats.FreePageN+stats.PendingPageN)*int64(f.db.Info().PageSize)
	f.usage.Store(&u)
}

// begin also hands the mapped pages back to the page cache. Otherwise resident memory would grow with the file.
func (f *file) begin(tx *bbolt.Tx) *tables {
	if time.Since(f.released) > releaseEvery {
		f.released = time.Now()
		// open has checked that the map covers tx.Size.
		if _, _, errno := unix.Syscall(unix.SYS_MADVISE, f.db.Info().Data, uintptr(tx.Size()), unix.MADV_DONTNEED); errno != 0 {
			f.cfg.Log.Debug("the history file's pages stay resident", "error", errno)
		}
	}
	t := tablesOf(tx)
	t.fileState = f.usage.Load().fileState
	return t
}

// changeState changes the file's state durably. It writes nothing if it stays the same.
func (f *file) changeState(ctx context.Context, change func(*fileState)) error {
	return f.use(ctx, func() error {
		m := f.usage.Load().fileState
		change(&m)
		if m == f.usage.Load().fileState {
			return nil
		}
		return f.write(func(t *tables) error { t.fileState = m; return nil })
	})
}
