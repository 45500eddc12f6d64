package full

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/internal/hold"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// abandoned is the age at which parts without a manifest are removed.
const abandoned = 48 * time.Hour

// expire removes what neither a running restore nor a restore to the cutoff or later needs.
// It compares every file with the index, because an older agent changes files and leaves the index as it is.
func (e *expiry) expire(ctx context.Context, a backup.Archive, cutoff time.Time) error {
	c, err := Overview(ctx, a, backup.Reading{Compare: func(string) bool { return true }, Indexed: e.indexed}, time.Time{})
	if err != nil {
		return err
	}
	line, _, err := c.Survivor()
	if err != nil {
		return err
	}
	base, ok := c.keptBase(line, cutoff)
	if !ok {
		return nil
	}
	if err := e.finish(ctx, c); err != nil {
		return err
	}
	older := c.olderThanNeeded(base, cutoff)
	if len(older)+len(c.expirable(line.Tip(), c.Backups[len(older):], cutoff)) == 0 {
		return nil
	}
	verify := base.Verify
	if e.verified == base.ID {
		verify = base.Present
	}
	if err := verify(ctx, a); err != nil && !errors.Is(err, crypt.ErrNoKey) {
		return fmt.Errorf("the older backups stay: %w", err)
	}
	e.verified = base.ID
	kept := c.Backups
	for ; len(kept) > len(c.Backups)-len(older); kept = kept[1:] {
		if gone, err := retire(ctx, a, kept[0], kept[1:]); err != nil {
			e.retiring = kept[0]
			return err
		} else if !gone {
			break
		}
	}
	if held, err := heldBeyond(ctx, a, kept); held || err != nil {
		return err
	}
	if err := a.RemoveFiles(ctx, c.expirable(line.Tip(), kept, cutoff)); err != nil {
		return err
	}
	return c.ForgetRewinds(ctx, kept[0].Ended)
}

// CountExpiry counts the backups that an expiry would remove if restores must reach back to the cutoff. It changes nothing.
func CountExpiry(ctx context.Context, a backup.Archive, cutoff time.Time) (api.ExpiryCount, error) {
	c, err := Overview(ctx, a, backup.Reading{}, time.Time{})
	count := api.ExpiryCount{Backups: len(c.Backups)}
	if err != nil || count.Backups == 0 {
		return count, err
	}
	line, _, err := c.Survivor()
	if err != nil {
		return count, err
	}
	if base, ok := c.keptBase(line, cutoff); ok {
		count.Expired = len(c.olderThanNeeded(base, cutoff))
	}
	return count, nil
}

// finish removes the objects whose manifests a failed expiry has deleted. c has a backup.
func (e *expiry) finish(ctx context.Context, c Catalog) error {
	if e.retiring.ID != "" && e.retiring.Expired(ctx, c.Archive) {
		if _, err := retire(ctx, c.Archive, e.retiring, c.Backups); err != nil {
			return err
		}
	}
	e.retiring = Manifest{}
	return c.Archive.RemoveOrphans(ctx, c.Segments, c.Backups[0].Ended.Add(-abandoned))
}

// retire removes a backup, unless a restore needs more than the later backups. Package hold explains the order of the steps.
func retire(ctx context.Context, a backup.Archive, m Manifest, later []Manifest) (gone bool, _ error) {
	if held, err := heldBeyond(ctx, a, later); held || err != nil {
		return false, err
	}
	if err := noteUnfinished(ctx, a, m.ID); err != nil {
		return false, err
	}
	if err := a.Store.Delete(ctx, manifestKey(a, m.ID)); err != nil {
		return false, err
	}
	if err := m.removeDoubts(ctx, a); err != nil {
		return false, err
	}
	if held, err := heldBeyond(ctx, a, later); held || err != nil {
		return false, err // sweep removes the parts
	}
	// Whole pages go by their numbers, because a listing of all parts would fill the memory.
	for page := range min(m.Parts, int(m.Stored/partSize)) / pageParts {
		keys := make([]string, pageParts)
		for i := range keys {
			keys[i] = partKey(a, m.ID, page*pageParts+i)
		}
		if err := store.DeleteAll(ctx, a.Store, keys); err != nil {
			return false, err
		}
	}
	return true, remove(ctx, a, m.ID)
}

// heldBeyond reports whether a restore may read a backup other than these.
func heldBeyond(ctx context.Context, a backup.Archive, backups []Manifest) (bool, error) {
	held, err := hold.Live(ctx, a)
	return slices.ContainsFunc(held, func(id string) bool {
		return !slices.ContainsFunc(backups, func(m Manifest) bool { return m.ID == id })
	}), err
}

// expired returns the segments of whole files that end before every kept backup. A server's newest file may grow, and stays.
func expired(segments []backup.Segment, kept []Manifest, cutoff time.Time) []backup.Segment {
	var positions []gtid.Set
	for _, m := range kept {
		positions = append(positions, m.Set())
	}
	needed, newest := map[string]bool{}, map[string]backup.Segment{}
	for _, s := range segments {
		if !s.Archived.Before(newest[s.Server].Archived) { // the date in a file's name may be a session's SET timestamp
			newest[s.Server] = s
		}
		after, err := gtid.ParseState(s.After)
		keep := err != nil || s.Archived.After(cutoff) || slices.ContainsFunc(positions, func(p gtid.Set) bool { return !p.Covers(after.Position()) })
		needed[s.Log] = needed[s.Log] || keep
	}
	return slices.DeleteFunc(slices.Clone(segments), func(s backup.Segment) bool { return needed[s.Log] || newest[s.Server].Log == s.Log })
}

// remove deletes a backup, the manifest first.
func remove(ctx context.Context, a backup.Archive, id string) error {
	if err := a.Store.Delete(ctx, manifestKey(a, id)); err != nil {
		return err
	}
	parts, err := a.Store.List(ctx, key(a, "parts", id))
	if err != nil {
		return err
	}
	keys := make([]string, len(parts))
	for i, o := range parts {
		keys[i] = o.Key
	}
	if err := store.DeleteAll(ctx, a.Store, keys); err != nil {
		return err
	}
	return a.Store.Delete(ctx, key(a, "unfinished", id))
}

// noteUnfinished stores an empty marker for a backup. If the backup never ends, sweep finds it by that marker, and need
// not list the parts of all backups.
func noteUnfinished(ctx context.Context, a backup.Archive, id string) error {
	return a.Store.Put(ctx, key(a, "unfinished", id), strings.NewReader(""))
}

// sweep removes the backups that have no manifest, and no part after the cutoff.
func sweep(ctx context.Context, a backup.Archive, cutoff time.Time) error {
	notes, err := a.Store.List(ctx, key(a, "unfinished"))
	if err != nil {
		return err
	}
	held, err := hold.Live(ctx, a)
	if err != nil {
		return err
	}
	for _, note := range notes {
		id := path.Base(note.Key)
		if slices.Contains(held, id) {
			continue
		}
		switch _, err = readManifest(ctx, a, manifestKey(a, id)); {
		case err == nil:
			err = a.Store.Delete(ctx, note.Key)
		case errors.Is(err, store.ErrNotFound):
			var parts []store.Object
			parts, err = a.Store.List(ctx, key(a, "parts", id))
			if err == nil && !slices.ContainsFunc(append(parts, note), func(o store.Object) bool { return o.Modified.After(cutoff) }) {
				err = remove(ctx, a, id)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
