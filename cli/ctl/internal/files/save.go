package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/durable"
)

// Save writes a file atomically and durably. Only the owner may read it, because snapshots and
// debug bundles hold configurations.
func Save(path string, data []byte, overwrite bool) (err error) {
	dir := filepath.Dir(path)
	temp, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			// Best-effort cleanup after a failed write.
			temp.Close()
			os.Remove(temp.Name())
		}
	}()
	if _, err = temp.Write(data); err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	if err = temp.Sync(); err != nil {
		return fmt.Errorf("save %s: sync: %w", path, err)
	}
	if err = temp.Close(); err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	if err = giveName(temp.Name(), path, overwrite); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}

// giveName gives the temporary file its name. A link, unlike a rename, fails when
// the name was taken meanwhile.
func giveName(temp, path string, overwrite bool) error {
	if overwrite {
		if err := os.Rename(temp, path); err != nil {
			return fmt.Errorf("save %s: %w", path, err)
		}
		return nil
	}
	err := os.Link(temp, path)
	if errors.Is(err, os.ErrExist) {
		return exit.BadInputf("%s exists; give another name, or --force to overwrite it", path)
	}
	if err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	if err := os.Remove(temp); err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	return nil
}
