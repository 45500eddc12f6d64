package cluster

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft-wal/types"
	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/transport/durable"
)

// walFiles stores a WAL's segments. Unlike raft-wal's own files, they also work
// without room to preallocate a whole segment.
type walFiles struct {
	size     int         // bytes of a segment; 0: segmentSize
	readOnly bool        // change nothing; Create returns an empty stand-in
	room     func() bool // makes room on a full disk, false when it cannot
}

// ListDir names the files of dir.
func (f walFiles) ListDir(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// Create makes a file and preallocates size bytes if there is room.
func (f walFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	if f.readOnly {
		return noFile{}, nil
	}
	path := filepath.Join(dir, name)
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if full(err) && f.room() {
		file, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	}
	if err != nil {
		return nil, err
	}
	switch err := unix.Fallocate(int(file.Fd()), 0, 0, int64(size)); {
	case err == nil, errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EINTR):
	case full(err): // undo the allocation; the guard handles writes that find no room
		if err := file.Truncate(0); err != nil {
			return nil, errors.Join(err, file.Close())
		}
	default:
		return nil, errors.Join(fmt.Errorf("allocate %s: %w", path, err), file.Close())
	}
	return &walFile{File: file, dir: dir}, nil
}

// Delete removes a file that is not needed any more.
func (f walFiles) Delete(dir, name string) error {
	if f.readOnly {
		return nil
	}
	if err := os.Remove(filepath.Join(dir, name)); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}

// OpenReader opens a segment that is full.
func (f walFiles) OpenReader(dir, name string) (types.ReadableFile, error) {
	return os.Open(filepath.Join(dir, name))
}

// OpenWriter opens the last segment. Its directory is synced again, because the
// process that created the file may have crashed first.
func (f walFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	flag := os.O_RDWR
	if f.readOnly {
		flag = os.O_RDONLY
	}
	file, err := os.OpenFile(filepath.Join(dir, name), flag, 0)
	if err != nil {
		return nil, err
	}
	return &walFile{File: file, dir: dir}, nil
}

// walFile is a segment that is written.
type walFile struct {
	*os.File
	dir   string
	named sync.Once // syncs the directory
}

// Sync makes what was written durable, the first time also the file's name.
func (f *walFile) Sync() error {
	if noSync {
		return nil
	}
	if err := unix.Fdatasync(int(f.Fd())); err != nil {
		return &fs.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	var err error
	f.named.Do(func() { err = durable.SyncDir(f.dir) })
	return err
}

// noFile is an empty file that cannot be written.
type noFile struct{}

func (noFile) ReadAt([]byte, int64) (int, error)  { return 0, io.EOF }
func (noFile) WriteAt([]byte, int64) (int, error) { return 0, fs.ErrPermission }
func (noFile) Sync() error                        { return fs.ErrPermission }
func (noFile) Close() error                       { return nil }
