package durable

import "fmt"

// Volume describes a file system.
type Volume struct {
	Total, Free int64  // in bytes; Free leaves out the blocks that are reserved for root
	FreeFiles   uint64 // free inodes; the largest uint64 if the file system has no fixed number, like Btrfs
	ReadOnly    bool
}

// VolumeOf describes the file system that holds path. On systems other than Linux, macOS and FreeBSD the error is
// errors.ErrUnsupported.
func VolumeOf(path string) (Volume, error) {
	v, err := statPath(path)
	if err != nil {
		return Volume{}, fmt.Errorf("measure the free space of %s: %w", path, err)
	}
	return v, nil
}

// VolumeOfFile is VolumeOf for an open file, whose path may be gone or lead to another volume by now.
func VolumeOfFile(fd uintptr) (Volume, error) { return statFile(fd) }

// Usage is how full a file system is. Blocks that are reserved for root are neither used nor free, as in df.
type Usage struct {
	UsedBytes, FreeBytes   int64
	UsedInodes, FreeInodes int64 // both 0 if the file system has no fixed number
}

// UsageOf measures the file system that holds path. It fails as VolumeOf does.
func UsageOf(path string) (Usage, error) {
	u, err := statUsage(path)
	if err != nil {
		return Usage{}, fmt.Errorf("measure the used space of %s: %w", path, err)
	}
	return u, nil
}
