package full

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
)

// Newest returns the backup that began last, on any branch, and reads no other manifest. The id is empty if there is none.
func Newest(ctx context.Context, a backup.Archive) (Manifest, error) {
	objects, err := a.Store.List(ctx, key(a, "full"))
	if err != nil {
		return Manifest{}, err
	}
	for _, o := range slices.Backward(objects) { // an id begins with its time
		if strings.HasSuffix(o.Key, ".json") {
			if m, err := readManifest(ctx, a, o.Key); !history.Damaged(err) {
				return m, err
			}
		}
	}
	return Manifest{}, nil
}
