package history

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// DropAbsent makes the lines of a tree from Load or Overview avoid the segments whose data is gone, and notes those in Damage.
// It suits a check that reads no segment. A walk that reads them finds out by itself.
func (t *Tree) DropAbsent(ctx context.Context) error {
	absent, err := t.archive.Absent(ctx, t.Segments)
	if len(absent) == 0 {
		return err
	}
	type name struct {
		log      string
		from, to int64
	}
	gone := map[name]bool{}
	for _, s := range absent {
		gone[name{s.Log, s.From, s.To}] = true
	}
	t.pieces = slices.DeleteFunc(t.pieces, func(p piece) bool { return gone[name{p.Log, p.From, p.To}] })
	for i, s := range t.Segments {
		if t.MySQL() && gone[name{s.Log, s.From, s.To}] {
			t.logs.absent[&t.Segments[i]] = true
		}
	}
	first := absent[0]
	t.Damage = append(t.Damage, fmt.Errorf("%d segments have only their manifests, the first in %s of %s: %w", len(absent), first.File, first.Server, store.ErrNotFound))
	return nil
}
