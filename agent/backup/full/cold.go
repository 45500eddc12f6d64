package full

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// Unusable reports whether an error of Present or Glance is a fact about the backup, and not a failure to look.
func Unusable(err error) bool {
	return errors.Is(err, store.ErrCorrupt) || errors.Is(err, store.ErrCold)
}

// online opens the first and the last of the parts that have a cold storage class, because a part that was brought back
// keeps its class. The error wraps store.ErrCold if one is offline.
func (m Manifest) online(ctx context.Context, a backup.Archive, cold []store.Object) error {
	for _, o := range ends(cold) {
		switch body, err := a.Store.Get(ctx, o.Key); {
		case err == nil:
			_ = body.Close() // nothing was read
		case errors.Is(err, store.ErrCold):
			return fmt.Errorf("backup %s cannot be read: %s: %w (%s): bring the parts back with the storage's RestoreObject, "+
				"and exempt the archive from lifecycle transitions", m.ID, o.Key, store.ErrCold, o.ColdClass)
		case !errors.Is(err, store.ErrNotFound): // the backup may just expire
			return err
		}
	}
	return nil
}

// ends keeps the first and the last object.
func ends(objects []store.Object) []store.Object {
	if len(objects) <= 2 {
		return objects
	}
	return slices.Delete(objects, 1, len(objects)-1)
}
