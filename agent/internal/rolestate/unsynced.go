package rolestate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/zerokeeper/zero/transport/durable"
)

// WriteUnsynced replaces a small file atomically, without a sync. It is for files that a crash of the host may lose.
func WriteUnsynced(path string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	tmp := path + ".new"
	if err := os.WriteFile(tmp, data, 0o600); err != nil {
		if left := os.Remove(tmp); left != nil && !errors.Is(left, fs.ErrNotExist) {
			return fmt.Errorf("%w; %w", err, left)
		}
		return err
	}
	return os.Rename(tmp, path)
}

// ReadUnsynced reads a file of WriteUnsynced into v. It removes a file that a crash of the host has torn, and says so.
func ReadUnsynced(path string, v any) error {
	_, err := durable.ReadJSON(path, v)
	if errors.Is(err, durable.ErrDamaged) {
		return cmp.Or(os.Remove(path), fmt.Errorf("%s was incomplete, as after a power cut, and starts afresh", path))
	}
	return err
}
