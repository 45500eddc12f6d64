package restore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// verifyBatch is how many segments a verification collects before it downloads them.
const verifyBatch = 256

// Scope narrows the objects that a verification downloads. The zero value has all of them.
type Scope struct {
	Since, Until         time.Time // of the upload; Until is left out; zero: no limit
	NoBackups, NoBinlogs bool
}

func (s Scope) has(uploaded time.Time) bool {
	return !uploaded.Before(s.Since) && (s.Until.IsZero() || uploaded.Before(s.Until))
}

// Verify is List, and also compares every backup and segment with its checksum. It does not use the index.
// It decrypts the objects whose key the archive has. Encryption counts the others.
func Verify(ctx context.Context, a backup.Archive) (Survey, error) { return Scope{}.Verify(ctx, a) }

// Verify is the function Verify for the objects in the scope. It still finds the gaps and missing objects of the whole archive.
func (s Scope) Verify(ctx context.Context, a backup.Archive) (Survey, error) {
	whole := s == Scope{}
	how := backup.Reading{Compare: func(string) bool { return true }, NoIndex: whole}
	c, err := full.Overview(ctx, a, how, time.Time{})
	if err != nil {
		return Survey{}, err
	}
	encryption, err := encryptionOf(ctx, c)
	if err = cmp.Or(err, wrongKey(c, encryption)); err != nil {
		return Survey{}, err
	}
	v, known := verification{Scope: s, catalog: c}, len(c.Damage)
	if err := v.backups(ctx); err != nil {
		return Survey{}, err
	}
	if err := v.binlogs(ctx); err != nil {
		return Survey{}, err
	}
	if found := c.Damage[known:]; v.vanished { // unless that was an expiry, the archive now has a gap
		if c, err = full.Overview(ctx, a, how, time.Time{}); err != nil {
			return Survey{}, err
		}
		c.Damage = append(c.Damage, found...)
	}
	if !whole {
		if err := c.DropAbsent(ctx); err != nil {
			return Survey{}, err
		}
	}
	result := survey(c)
	result.Encryption = encryption
	if !whole {
		result.Verified = &v.read
	}
	return result, nil
}

// verification notes what it finds in the catalog's Damage.
type verification struct {
	Scope
	catalog  full.Catalog
	read     Objects
	vanished bool // a backup or a segment was removed meanwhile, with its manifest
}

func (v *verification) backups(ctx context.Context) (err error) {
	a := v.catalog.Archive
	for _, m := range v.catalog.Backups {
		if v.NoBackups || !v.has(m.Ended) {
			err = m.Present(ctx, a)
		} else if err = keyless(m.Verify(ctx, a)); history.Damaged(err) && m.Expired(ctx, a) {
			err, v.vanished = nil, true
		} else {
			v.read.Backups++
		}
		if errors.Is(err, store.ErrCold) { // the other backups still get their check
			v.catalog.Damage = append(v.catalog.Damage, err)
		} else if !v.catalog.Survives(err) {
			return err
		}
	}
	return nil
}

func (v *verification) binlogs(ctx context.Context) error {
	var batch []backup.Segment
	for _, s := range v.catalog.Segments {
		if v.NoBinlogs || s.Archived.Before(v.Since) {
			continue
		}
		var parts []backup.Segment
		if err := history.Retry(ctx, func() (err error) {
			parts, err = v.catalog.Archive.Unfold(ctx, s)
			return err
		}); !v.catalog.Survives(err) {
			return err
		}
		v.vanished = v.vanished || len(parts) < s.Count()
		batch = append(batch, slices.DeleteFunc(parts, func(s backup.Segment) bool { return !v.has(s.Archived) })...)
		if len(batch) >= verifyBatch {
			if err := v.segments(ctx, batch); err != nil {
				return err
			}
			batch = nil
		}
	}
	return v.segments(ctx, batch)
}

func (v *verification) segments(ctx context.Context, batch []backup.Segment) error {
	a, stop := v.catalog.Archive.ReadAhead(ctx, batch)
	defer stop()
	for _, s := range batch {
		switch err := history.Retry(ctx, func() error { return keyless(a.Verify(ctx, s)) }); {
		case errors.Is(err, store.ErrNotFound) && a.Expired(ctx, s):
			v.vanished = true
		case !v.catalog.Survives(err):
			return err
		default:
			v.read.Segments++
		}
	}
	return nil
}
