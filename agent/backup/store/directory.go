package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/progress"
)

const (
	// partialDir holds files that are being written.
	partialDir = ".partial"
	// abandoned is the age at which an unchanged partial file is removed.
	abandoned = 24 * time.Hour
	// placeAttempts bounds the races that a Put loses. Each takes another Delete.
	placeAttempts = 64
)

// directory is a store in a file system. It never creates its root, which may be on a volume that is not mounted.
type directory string

func (d directory) String() string { return string(d) }
func (d directory) Close() error   { return nil }

func (d directory) path(key string) string { return filepath.Join(string(d), key) }

func (d directory) Put(ctx context.Context, key string, r io.Reader) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if err := d.mkdir(partialDir); err != nil {
		return d.explain("write", key, err)
	}
	d.sweep()
	f, err := os.CreateTemp(d.path(partialDir), "")
	if err != nil {
		return d.explain("write", key, err)
	}
	d.chownToOwner(key, f.Chown)
	if _, err = io.Copy(f, cancellable{ctx, io.NopCloser(r)}); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.place(f.Name(), key)
	}
	if err != nil {
		return d.explain("write", key, errors.Join(err, os.Remove(f.Name())))
	}
	return d.explain("write", key, d.sync(path.Dir(key)))
}

// place gives a file its key. Another writer's Delete may remove the key's directory while that is empty.
func (d directory) place(file, key string) error {
	for attempt := 1; ; attempt++ {
		if err := d.mkdir(path.Dir(key)); err != nil {
			return err
		}
		if err := os.Rename(file, d.path(key)); !errors.Is(err, fs.ErrNotExist) || attempt == placeAttempts {
			return err
		}
	}
}

// sweep removes the files of killed writers. The next Put repeats a failed removal.
func (d directory) sweep() {
	entries, _ := os.ReadDir(d.path(partialDir))
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > abandoned {
			_ = os.Remove(d.path(path.Join(partialDir, e.Name())))
		}
	}
}

// mkdir durably creates dir and its parents below the root.
func (d directory) mkdir(dir string) error {
	if _, err := os.Stat(d.path(dir)); err == nil || dir == "." {
		return err
	}
	if err := d.mkdir(path.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(d.path(dir), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	d.chownToOwner(dir, func(uid, gid int) error { return os.Lchown(d.path(dir), uid, gid) })
	return d.sync(path.Dir(dir))
}

// chownToOwner gives what root has created for key to the owner of the key's first directory. Agents that are not root
// could otherwise not read the hold of root's restore.
// A file system that refuses this has its own idea of owners.
func (d directory) chownToOwner(key string, chown func(uid, gid int) error) {
	if os.Geteuid() != 0 {
		return
	}
	first, _, _ := strings.Cut(key, "/")
	if info, err := os.Stat(d.path(first)); err == nil {
		if owner := info.Sys().(*syscall.Stat_t); owner.Uid != 0 {
			_ = chown(int(owner.Uid), int(owner.Gid))
		}
	}
}

func (d directory) sync(dir string) error { return durable.SyncDir(d.path(dir)) }

func (d directory) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	f, err := os.Open(d.path(key))
	if err != nil {
		return nil, d.explain("read", key, err)
	}
	return cancellable{ctx, f}, nil
}

func (d directory) List(ctx context.Context, dir string) ([]Object, error) {
	if err := checkKey(dir); err != nil && dir != "" {
		return nil, err
	}
	var objects []Object
	err := fs.WalkDir(os.DirFS(string(d)), path.Clean(dir), func(key string, e fs.DirEntry, err error) error {
		if key == partialDir || key == "lost+found" {
			return fs.SkipDir
		}
		if err == nil && e.Type().IsRegular() {
			var info fs.FileInfo
			if info, err = e.Info(); err == nil {
				objects = append(objects, Object{Key: key, Size: info.Size(), Modified: info.ModTime()})
			}
		}
		if err = d.explain("list", key, err); err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
		progress.Note(ctx)
		return ctx.Err()
	})
	slices.SortFunc(objects, func(a, b Object) int { return strings.Compare(a.Key, b.Key) })
	return objects, err
}

// ListDir serves the function ListDir.
func (d directory) ListDir(ctx context.Context, dir string) (objects []Object, dirs []string, _ error) {
	prefix, err := dirPrefix(dir)
	if err != nil {
		return nil, nil, err
	}
	entries, err := os.ReadDir(d.path(dir))
	if err = d.explain("list", dir, err); err != nil && !errors.Is(err, ErrNotFound) {
		return nil, nil, err
	}
	for _, e := range entries {
		switch key := prefix + e.Name(); {
		case key == partialDir || key == "lost+found":
		case e.IsDir():
			dirs = append(dirs, key)
		case e.Type().IsRegular():
			info, err := e.Info()
			if err = d.explain("list", key, err); err == nil {
				objects = append(objects, Object{Key: key, Size: info.Size(), Modified: info.ModTime()})
			} else if !errors.Is(err, ErrNotFound) {
				return nil, nil, err
			}
		}
		progress.Note(ctx)
	}
	return objects, dirs, ctx.Err()
}

func (d directory) Delete(ctx context.Context, key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if err := d.explain("delete", key, os.Remove(d.path(key))); err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	progress.Note(ctx)
	if dir := path.Dir(key); dir != "." {
		_ = syscall.Rmdir(d.path(dir)) // succeeds only after the last object
	}
	return nil
}

// explain adds the operation and the sentinel to an error of the file system.
func (d directory) explain(op, key string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		if info, rootErr := os.Stat(string(d)); rootErr != nil || !info.IsDir() {
			err = fmt.Errorf("%w: create or mount it", ErrNoBucket)
		} else if op != "write" {
			err = ErrNotFound
		}
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		err = fmt.Errorf("%w: %w", ErrFull, err)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		err = fmt.Errorf("%w: %w", ErrDenied, err)
	}
	return fmt.Errorf("%s %s in %s: %w", op, key, d, err)
}

// cancellable stops reading when ctx ends.
type cancellable struct {
	ctx context.Context
	io.ReadCloser
}

func (c cancellable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	progress.Note(c.ctx)
	return c.ReadCloser.Read(p)
}
