package capacity

import (
	"io/fs"
	"path/filepath"
)

// chunk is InnoDB's default buffer pool, and the unit to which MySQL rounds a pool up.
const chunk = 128 << 20

// BufferPool returns the bytes of a buffer pool for the files below dir: as many as they can fill, if Memory allows that,
// and never fewer than InnoDB's default.
func BufferPool(dir string) int64 {
	var size int64
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error { // the server reports an unreadable file
		if err == nil {
			if info, err := entry.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return poolFor(size, Memory())
}

// poolFor doubles the size, because undo pages, row locks and uncompressed pages need room too.
func poolFor(size, memory int64) int64 { return max(1, min(2*size+2*chunk, memory)/chunk) * chunk }
