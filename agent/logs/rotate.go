package logs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// lookEvery is the pause between two checks of the sizes.
const lookEvery = 10 * time.Second

// Server is the local database server (package agent/mysql's Server).
type Server interface {
	TextLogs(ctx context.Context) (dataDir string, paths []string, err error)
	ReopenLogs(ctx context.Context) error
}

// Config configures a Rotation. Every field is required.
type Config struct {
	Server   Server
	Size     int64       // bytes at which a log is rotated
	Keep     int         // old files of each log, at least 1
	Paused   func() bool // the server must be left alone for now
	Logger   hclog.Logger
	Registry prometheus.Registerer
}

// Rotation keeps the logs of one server small.
type Rotation struct {
	cfg             Config
	reopened        bool // false also at the start: the last process may have died in a rotation
	rotated, failed prometheus.Counter
}

// New registers the metrics of a rotation.
func New(cfg Config) *Rotation {
	r := &Rotation{
		cfg:     cfg,
		rotated: prometheus.NewCounter(prometheus.CounterOpts{Name: "zero_logs_rotations_total", Help: "Slow logs and error logs that were rotated."}),
		failed:  prometheus.NewCounter(prometheus.CounterOpts{Name: "zero_logs_failures_total", Help: "Checks or rotations of the server's logs that failed."}),
	}
	cfg.Registry.MustRegister(r.rotated, r.failed)
	return r
}

// Run rotates the logs until ctx ends. It logs a lasting failure once.
func (r *Rotation) Run(ctx context.Context) {
	for told := ""; ctx.Err() == nil; {
		switch err := r.look(ctx); {
		case err == nil:
			told = ""
		case ctx.Err() != nil, errors.Is(err, mysql.ErrUnreachable): // the agent reports a server that is down
		default:
			r.failed.Inc()
			if err.Error() != told {
				told = err.Error()
				r.cfg.Logger.Warn("the server's logs cannot be rotated", "error", err)
			}
		}
		wait.Sleep(ctx, lookEvery)
	}
}

func (r *Rotation) look(ctx context.Context) error {
	if r.cfg.Paused() {
		return nil
	}
	dataDir, paths, err := r.cfg.Server.TextLogs(ctx)
	if err != nil {
		return err
	}
	data, err := os.Stat(dataDir)
	if err != nil {
		return err
	}
	var errs []error
	for _, path := range paths {
		if err := r.rotate(path, owner(data).Uid); err != nil {
			errs = append(errs, fmt.Errorf("rotate %s: %w", path, err))
		}
	}
	if !r.reopened {
		err = r.cfg.Server.ReopenLogs(ctx)
		r.reopened = err == nil
	}
	return errors.Join(append(errs, err)...)
}

// rotate replaces a large log by an empty file. SQL chooses the path and the agent may be root, so rotate touches only a
// regular file of the server's user.
func (r *Rotation) rotate(path string, server uint32) error {
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	name := filepath.Base(path)
	info, err := dir.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist): // the server writes to a file that was renamed or deleted
		r.reopened = false
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular() || info.Size() < r.cfg.Size:
		return nil
	case owner(info).Uid != server:
		return fmt.Errorf("the file belongs to user %d: give it to the owner of the data directory, user %d", owner(info).Uid, server)
	}
	// The empty file comes first, so that a full disk or a missing permission costs no old file.
	fresh := name + ".new"
	if err := createLike(dir, fresh, info); err != nil {
		return err
	}
	if err := vacate(dir, name, 1, r.cfg.Keep); err != nil {
		return err
	}
	if err := dir.Rename(name, numbered(name, 1)); err != nil {
		return err
	}
	r.reopened = false
	r.rotated.Inc()
	return dir.Rename(fresh, name)
}

// vacate moves the old file n up by one number, and so its successors up to the first gap. The file keep gets replaced.
func vacate(dir *os.Root, name string, n, keep int) error {
	if _, err := dir.Lstat(numbered(name, n)); n >= keep || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := vacate(dir, name, n+1, keep); err != nil {
		return err
	}
	return dir.Rename(numbered(name, n), numbered(name, n+1))
}

// createLike creates an empty file with the owner and mode of like. The server may lack the right to create files there.
func createLike(dir *os.Root, name string, like fs.FileInfo) error {
	if err := dir.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(f.Chmod(like.Mode().Perm()), f.Chown(int(owner(like).Uid), int(owner(like).Gid)), f.Close())
}

func numbered(name string, n int) string { return fmt.Sprintf("%s.%d", name, n) }

func owner(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }
