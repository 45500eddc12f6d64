package files

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/transport/durable"
)

// WriteKey writes a key that only the owner may read. It never replaces a file.
func WriteKey(path, content string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	if err = errors.Join(err, f.Sync(), f.Close(), durable.SyncDir(filepath.Dir(path))); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
