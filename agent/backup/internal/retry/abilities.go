package retry

import (
	"context"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// DeleteBatch serves store.DeleteAll.
func (s *Store) DeleteBatch(ctx context.Context, keys []string) error {
	return s.persist(ctx, func() error { return store.DeleteAll(ctx, s.Store, keys) })
}

// ListPrefixes serves store.ListPrefixes.
func (s *Store) ListPrefixes(ctx context.Context, dir string, prefixes []string, visit store.Visitor) error {
	ctx = store.CallerRepeats(ctx, s.limit)
	return s.persist(ctx, func() error { return store.ListPrefixes(ctx, s.Store, dir, prefixes, visit) })
}

// ListDir serves store.ListDir.
func (s *Store) ListDir(ctx context.Context, dir string) (objects []store.Object, dirs []string, err error) {
	ctx = store.CallerRepeats(ctx, s.limit)
	err = s.persist(ctx, func() (err error) {
		objects, dirs, err = store.ListDir(ctx, s.Store, dir)
		return err
	})
	return objects, dirs, err
}
