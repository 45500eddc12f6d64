package owner

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// suits reports whether the record admits a flavour. A server that has not greeted yet has none, and no transactions to store.
func (r record) suits(flavor mysql.Flavor) bool {
	return flavor == "" || r.MySQL == (flavor == mysql.MySQL)
}

// sameFlavor refuses an archive that has the other flavour's transactions.
func sameFlavor(ctx context.Context, a backup.Archive, flavor mysql.Flavor) error {
	stored, err := anyState(ctx, a)
	if err != nil {
		return err
	}
	if !stored.Empty() && stored.IsMySQL() != (flavor == mysql.MySQL) {
		return fmt.Errorf("%w: the archive of host group %s in %s is not of the flavour %s, and %w: give this group another --backup-storage",
			ErrForeign, a.Group, a.Store, flavor, history.ErrFlavor)
	}
	return nil
}

// anyState returns a GTID state from the archive's newest objects, or the empty set.
func anyState(ctx context.Context, a backup.Archive) (gtid.Set, error) {
	t, segments, err := findLast(ctx, a)
	if err != nil {
		return gtid.Set{}, err
	}
	seen := t.last
	for _, o := range segments[:min(len(segments), maxOwnReads)] {
		if seen != nil && !seen.state.Empty() {
			break
		}
		if seen, err = sightSegment(ctx, a, o.Key); err != nil {
			return gtid.Set{}, err
		}
	}
	if seen == nil {
		return gtid.Set{}, nil
	}
	return seen.state, nil
}
