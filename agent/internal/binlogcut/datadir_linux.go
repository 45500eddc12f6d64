package binlogcut

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// readMark needs the birth time, because a file system may give a new file the inode of a deleted one.
func readMark(dataDir, name string) (startMark, error) {
	var stat unix.Statx_t
	path := filepath.Join(dataDir, name)
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &stat); err != nil {
		return startMark{}, &os.PathError{Op: "statx", Path: path, Err: err}
	}
	if stat.Mask&unix.STATX_BTIME == 0 {
		return startMark{}, errNoMark
	}
	return startMark{Name: name, Inode: stat.Ino, Born: time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec)).UnixNano()}, nil
}

// lock takes a lock that conflicts with InnoDB's, until the file is closed.
func lock(file *os.File) error {
	err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EACCES):
		return errStarted
	case err != nil:
		return &os.PathError{Op: "lock", Path: file.Name(), Err: err}
	}
	return nil
}
