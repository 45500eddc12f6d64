package durable

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// MaxFile is the largest file that Read accepts, in bytes.
const MaxFile = 4 << 20

// ErrDamaged: the file exists but cannot be decoded.
var ErrDamaged = errors.New("file is damaged")

// Write replaces the file. On success, data is on disk. On failure, the file keeps its old content. If only the
// directory sync failed, the file may hold either content.
func Write(path string, data []byte, perm fs.FileMode) error {
	if err := replace(path, data, perm); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func replace(path string, data []byte, perm fs.FileMode) error {
	dir := filepath.Dir(path)
	tmp, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	err = fill(tmp, data, perm)
	if err == nil {
		err = rename(tmp.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(tmp.Name()))
	}
	return SyncDir(dir)
}

// fill writes, syncs and closes a fresh file.
func fill(f *os.File, data []byte, perm fs.FileMode) error {
	err := setMode(f, perm)
	if err == nil {
		_, err = f.Write(data)
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// SyncDir makes the new, renamed and removed entries of a directory durable.
func SyncDir(dir string) error {
	if err := syncDir(dir); err != nil {
		return fmt.Errorf("sync directory %s: %w", dir, err)
	}
	return nil
}

// WriteJSON replaces the file by v, readable by its owner only.
func WriteJSON(path string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return Write(path, append(data, '\n'), 0o600)
}

// Read reads a file of at most MaxFile bytes. A missing file returns fs.ErrNotExist.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(data) > MaxFile {
		return nil, fmt.Errorf("read %s: longer than %d bytes", path, MaxFile)
	}
	return data, nil
}

// ReadJSON reads the file into v. found is false when there is no file; a file
// that cannot be decoded is ErrDamaged and says what to do.
func ReadJSON(path string, v any) (found bool, err error) {
	data, err := Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return false, fmt.Errorf("%s: %w (%w): restore it, or set it aside with this program's reset command", path, ErrDamaged, err)
	}
	return true, nil
}
