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

func statUsage(path string) (Usage, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(path, &s)
	return usageFrom(&s), err
}

func usageFrom(s *syscall.Statfs_t) Usage {
	u := Usage{UsedBytes: int64(s.Blocks-s.Bfree) * int64(s.Bsize), FreeBytes: volumeFrom(s).Free}
	if all, free := int64(s.Files), int64(s.Ffree); 0 <= free && free <= all { // network file systems invent these
		u.UsedInodes, u.FreeInodes = all-free, free
	}
	return u
}
