//go:build linux || darwin || freebsd

package durable

import (
	"math"
	"syscall"
)

func statPath(path string) (Volume, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(path, &s)
	return volumeFrom(&s), err
}

func statFile(fd uintptr) (Volume, error) {
	var s syscall.Statfs_t
	err := syscall.Fstatfs(int(fd), &s)
	return volumeFrom(&s), err
}

func volumeFrom(s *syscall.Statfs_t) Volume {
	const readOnly = 1 // ST_RDONLY on Linux, MNT_RDONLY on the others
	block := int64(s.Bsize)
	v := Volume{Total: int64(s.Blocks) * block, Free: int64(s.Bavail) * block, FreeFiles: uint64(s.Ffree), ReadOnly: s.Flags&readOnly != 0}
	if s.Files == 0 {
		v.FreeFiles = math.MaxUint64
	}
	return v
}
