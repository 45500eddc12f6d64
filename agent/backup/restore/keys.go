package restore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/internal/parallel"
	"github.com/zerokeeper/zero/agent/backup/snapshots"
)

// Encryption says which keys read an archive's full backups, segments and snapshots.
type Encryption struct {
	Keys   []KeyUse `json:"keys"`
	All    Objects  `json:"all"`
	Plain  Objects  `json:"plain"`
	Locked Objects  `json:"locked"` // none of the given keys reads these
}

// KeyUse counts the objects that are encrypted to a public key.
type KeyUse struct {
	Recipient string `json:"recipient"`
	Objects
}

// Objects counts full backups, segments and the keepers' snapshots.
type Objects struct {
	Backups   int `json:"backups"`
	Segments  int `json:"segments"`
	Snapshots int `json:"snapshots"`
}

func (o Objects) plus(more Objects) Objects {
	return Objects{o.Backups + more.Backups, o.Segments + more.Segments, o.Snapshots + more.Snapshots}
}

// encryptionOf returns nil for an archive without an encrypted object.
func encryptionOf(ctx context.Context, c full.Catalog) (*Encryption, error) {
	entries, err := snapshots.List(ctx, c.Archive)
	if err != nil {
		return nil, err
	}
	sets := map[crypt.Recipients]Objects{}
	var mu sync.Mutex
	if err := parallel.Each(ctx, len(entries), surveyors, func(ctx context.Context, i int) error {
		if m, err := entries[i].Manifest(ctx, c.Archive); err == nil {
			mu.Lock()
			defer mu.Unlock()
			sets[m.Recipients] = sets[m.Recipients].plus(Objects{Snapshots: 1})
		} else if !history.Damaged(err) { // the snapshots' own verification reports damage
			return err
		}
		return nil
	}); err != nil {
		return nil, err
	}
	for _, m := range c.Backups {
		sets[m.Recipients] = sets[m.Recipients].plus(Objects{Backups: 1})
	}
	for _, s := range c.Segments {
		sets[s.Recipients] = sets[s.Recipients].plus(Objects{Segments: s.Count()})
	}
	e, keys := &Encryption{Plain: sets[""]}, map[string]Objects{}
	for to, objects := range sets {
		e.All = e.All.plus(objects)
		if c.Archive.Keys.Reads(to) != nil {
			e.Locked = e.Locked.plus(objects)
		}
		for recipient := range strings.FieldsSeq(string(to)) {
			keys[recipient] = keys[recipient].plus(objects)
		}
	}
	if len(keys) == 0 {
		return nil, nil
	}
	for _, recipient := range slices.Sorted(maps.Keys(keys)) {
		e.Keys = append(e.Keys, KeyUse{recipient, keys[recipient]})
	}
	return e, nil
}

// wrongKey fails if the archive was given private keys, and they read none of its encrypted objects.
func wrongKey(c full.Catalog, e *Encryption) error {
	if e == nil || c.Archive.Keys.Identities() == "" || e.Locked.plus(e.Plain) != e.All {
		return nil
	}
	for _, m := range slices.Backward(c.Backups) {
		if err := m.Readable(c.Archive); err != nil {
			return err
		}
	}
	return c.Archive.Reads(c.Segments...)
}

// keyless drops ErrNoKey from the result of a verification. Without the key, the stored bytes have still been compared
// with their checksum.
func keyless(err error) error {
	if errors.Is(err, crypt.ErrNoKey) {
		return nil
	}
	return err
}

// keys fails if the archive lacks a key that the plan needs. It reads no object.
func (p plan) keys() error {
	if err := p.base.Readable(p.catalog.Archive); err != nil {
		return err
	}
	return p.line.Reads(p.base.Set(), p.target.Time)
}
