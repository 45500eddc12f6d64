package binlogcut

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/transport/durable"
)

const (
	maxCopies = 32      // of transactions that were rolled back
	maxBytes  = 2 << 30 // of one copy, and of those copies together
	spareRoom = 256 << 20

	// rolledBackMark is in a copy that may be deleted. Any other copy may have the only record of a committed transaction.
	rolledBackMark = "rolled-back"
)

var errNoRoom = errors.New("the transactions are too large to save")

// saveCopy creates the directory path with a note and a binary log of that name and size, unless it exists.
func saveCopy(path, note, name string, log io.Reader, size int64) error {
	parent := filepath.Dir(path)
	if _, err := os.Stat(path); err == nil {
		return durable.SyncDir(parent)
	}
	partial := filepath.Join(parent, ".cut")
	if err := errors.Join(os.RemoveAll(partial), os.MkdirAll(partial, 0o700)); err != nil {
		return err
	}
	err := writeLog(filepath.Join(partial, name), log, size)
	if err == nil {
		err = durable.Write(filepath.Join(partial, "errant.txt"), []byte(note), 0o600)
	}
	if err == nil {
		err = os.Rename(partial, path)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(partial))
	}
	return errors.Join(durable.SyncDir(parent), durable.SyncDir(filepath.Dir(parent)))
}

func writeLog(path string, log io.Reader, size int64) error {
	volume, err := durable.VolumeOf(filepath.Dir(path))
	if err != nil {
		return err
	}
	if room := min(maxBytes, max(volume.Free-spareRoom, volume.Free/2)); size > room {
		return fmt.Errorf("%w: they have %d bytes, and %d are allowed", errNoRoom, size, room)
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyN(file, log, size)
	return errors.Join(err, file.Sync(), file.Close())
}

// retire marks a copy as rolled back, and deletes the oldest such copies beyond the bounds. Their names sort by time.
func retire(path string) error {
	if err := durable.Write(filepath.Join(path, rolledBackMark), nil, 0o600); err != nil {
		return err
	}
	parent := filepath.Dir(path)
	marks, err := fs.Glob(os.DirFS(parent), "cut-*/"+rolledBackMark)
	if err != nil {
		return err
	}
	slices.Reverse(marks)
	var total int64
	for newer, mark := range marks {
		dir := filepath.Join(parent, filepath.Dir(mark))
		size, err := sizeOf(dir)
		total += size
		if err == nil && dir != path && (newer >= maxCopies || total > maxBytes) {
			err = os.RemoveAll(dir)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func sizeOf(dir string) (total int64, _ error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			return 0, err
		}
		total += info.Size()
	}
	return total, err
}
