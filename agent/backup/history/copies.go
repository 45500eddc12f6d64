package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/gtid"
)

// SourceCopy says that a copy of a standby's source has replaced the group's data. No server of the group has logged the
// transactions between Archived and To.
type SourceCopy struct {
	Time     time.Time `json:"time"`
	Replaced string    `json:"replaced"` // the position of the old data
	Archived string    `json:"archived"` // where the archive ended on the way to To
	To       string    `json:"to"`       // the position of the copy
}

// positionOf is setOf for a position.
func positionOf(text string) gtid.Set { return setOf(text).Position() }

func copyDir(a backup.Archive) string { return store.Name(a.Group) + "/copies" }

func (c SourceCopy) key(a backup.Archive) string {
	return fmt.Sprintf("%s/%d.json", copyDir(a), c.Time.UnixMilli())
}

// Record completes c with Archived, and stores it. state is the copy's GTID state. A repetition does no harm.
func (c SourceCopy) Record(ctx context.Context, a backup.Archive, state string) error {
	t, err := Overview(ctx, a, backup.Reading{}, []Sighting{{state, c.Time}}, time.Time{})
	if err != nil {
		return err
	}
	c.Archived = t.PathTo(positionOf(c.To)).Archived().String()
	return store.PutJSON(ctx, a.Store, c.key(a), c)
}

func (t *Tree) readCopies(ctx context.Context, asOf time.Time) error {
	objects, err := t.archive.Store.List(ctx, copyDir(t.archive))
	if err != nil {
		return err
	}
	for _, o := range objects {
		var c SourceCopy
		err := store.GetJSON(ctx, t.archive.Store, o.Key, &c)
		if err == nil && (c.key(t.archive) != o.Key || positionOf(c.To).Union(positionOf(c.Archived)).Err() != nil) {
			err = fmt.Errorf("%s: %w: it is not the record of a copy", o.Key, store.ErrCorrupt)
		}
		switch {
		case errors.Is(err, store.ErrNotFound): // it has just expired
		case !t.Survives(err):
			return err
		case err == nil && (asOf.IsZero() || !c.Time.After(asOf)):
			t.copies = append(t.copies, c)
		}
	}
	return nil
}

// CopyAfter returns the copy that explains why a walk from a backup of some time ends at a position. A walk that ends
// before all that was once archived has met a real gap.
func (t *Tree) CopyAfter(backedUp time.Time, end gtid.Set) (_ SourceCopy, found bool) {
	for _, c := range t.copies {
		if backedUp.Before(c.Time) && end.Covers(positionOf(c.Archived)) && !end.Covers(positionOf(c.To)) {
			return c, true
		}
	}
	return SourceCopy{}, false
}

// CopyWithin returns a copy whose position a restore reaches with a backup, or perhaps with binary logs, of the replaced data.
// No gap prevents that if the copy was not ahead of that data. The backup has the position from.
func (t *Tree) CopyWithin(backedUp time.Time, from, end gtid.Set) (_ SourceCopy, found bool) {
	for _, c := range t.copies {
		old := positionOf(c.Replaced)
		if !end.Covers(positionOf(c.To)) {
			continue
		}
		replaysOldRange := !from.Covers(end) && !from.Covers(old) && t.PathTo(old).Passes(from, backedUp)
		if backedUp.Before(c.Time) || replaysOldRange {
			return c, true
		}
	}
	return SourceCopy{}, false
}

func (t *Tree) forgetCopies(ctx context.Context, before time.Time) error {
	for _, c := range t.copies {
		if c.Time.Before(before) {
			if err := t.archive.Store.Delete(ctx, c.key(t.archive)); err != nil {
				return err
			}
		}
	}
	return nil
}
