package full

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/gtid"
)

const overviewAttempts = 3

// Overview is Load with the tree of [history.Overview]. An expiry that runs meanwhile shows neither as a gap nor as damage.
func Overview(ctx context.Context, a backup.Archive, how backup.Reading, asOf time.Time) (Catalog, error) {
	loadTree := func(ctx context.Context, a backup.Archive, sightings []history.Sighting, asOf time.Time) (*history.Tree, error) {
		return history.Overview(ctx, a, how, sightings, asOf)
	}
	for attempt := 1; ; attempt++ {
		c, err := load(ctx, a, asOf, loadTree)
		if err != nil {
			return c, err
		}
		// An expiry removes a backup's manifest before its binary logs, so it has taken nothing from a backup that is still there.
		left, err := a.Store.List(ctx, key(a, "full"))
		if err != nil {
			return c, err
		}
		had, present := len(c.Backups), map[string]bool{}
		for _, o := range left {
			present[o.Key] = true
		}
		c.Backups = slices.DeleteFunc(c.Backups, func(m Manifest) bool { return !present[manifestKey(a, m.ID)] })
		// The backup that allowed the expiry may be new too, and a segment may have expired after its manifest was read.
		settled := len(c.Backups) == had && (had > 0 || len(left) == 0) && !errors.Is(errors.Join(c.Damage...), store.ErrNotFound)
		if settled || attempt == overviewAttempts {
			return c, nil
		}
	}
}

// Confirm returns a catalog in which the files with transactions between two positions are compared with the storage, and
// not taken from the index alone. That is c itself if none has changed. how and asOf are those that gave c.
func (c Catalog) Confirm(ctx context.Context, from, to gtid.Set, how backup.Reading, asOf time.Time) (Catalog, error) {
	var needed []backup.Segment
	logs := map[string]bool{}
	for _, s := range c.Segments {
		before, _ := gtid.ParseState(s.Before) // validated with the manifest
		after, _ := gtid.ParseState(s.After)
		if !from.Covers(after.Position()) && !before.Position().Covers(to) {
			needed, logs[s.Log] = append(needed, s), true
		}
	}
	if outdated, err := c.Archive.Outdated(ctx, needed); err != nil || !outdated {
		return c, err
	}
	how.Compare = func(log string) bool { return logs[log] }
	return Overview(ctx, c.Archive, how, asOf)
}
