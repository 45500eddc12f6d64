package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Wipe powers hosts off together, and replaces them by new ones without zero. The backup storage stays.
func (l *Lab) Wipe(ctx context.Context, names ...string) error {
	if err := each(names, l.PowerOff); err != nil {
		return err
	}
	return each(names, func(name string) error {
		files, disk := l.dirs(name)
		err := errors.Join(unix.Unmount(filepath.Join(files, memoryDir), unix.MNT_DETACH), os.RemoveAll(files), os.RemoveAll(disk))
		if err = errors.Join(err, l.furnish(name)); err != nil {
			return fmt.Errorf("wipe the host %s: %w", name, err)
		}
		return l.PowerOn(ctx, name)
	})
}
