//go:build unix

package fileowner

import (
	"io/fs"
	"syscall"
)

// Of returns the numeric ids of the file's user and group.
func Of(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}
