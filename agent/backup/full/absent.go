package full

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// Present compares a listing of the backup's parts with the manifest. It reads no part.
// The error wraps store.ErrCorrupt if parts are missing or cut. A backup that has just expired is no error.
func (m Manifest) Present(ctx context.Context, a backup.Archive) error {
	objects, err := a.Store.List(ctx, key(a, "parts", m.ID))
	if err != nil {
		return err
	}
	var parts int
	var stored int64
	sizes := make(map[string]int64, len(objects))
	for _, o := range objects {
		sizes[o.Key] = o.Size
	}
	for n := range min(m.Parts, len(objects)+1) { // a damaged manifest may have any number
		if size, ok := sizes[partKey(a, m.ID, n)]; ok {
			parts, stored = parts+1, stored+size
		}
	}
	if parts == m.Parts && stored == m.Stored {
		return nil
	}
	if _, err := readManifest(ctx, a, manifestKey(a, m.ID)); errors.Is(err, store.ErrNotFound) {
		return nil
	}
	return fmt.Errorf("backup %s: %w: some of its %d parts are missing or have another size", m.ID, store.ErrCorrupt, m.Parts)
}
