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
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/internal/parallel"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

const (
	format = 1 // of manifests
	// encryptedFormat makes a release without encryption stop at the manifest. It would take the parts for damaged ones.
	encryptedFormat = 2

	manifestReaders = 8
)

// Manifest describes a complete backup.
type Manifest struct {
	Format           int       `json:"format"`
	ID               string    `json:"id"`
	Server           string    `json:"server"`
	mysql.Provenance           // read after the copy
	GTID             string    `json:"gtid"` // the position of the data
	Started          time.Time `json:"started"`
	Ended            time.Time `json:"ended"` // the data is no newer than this
	Parts            int       `json:"parts"`
	Size             int64     `json:"size"`   // bytes before compression
	Stored           int64     `json:"stored"` // bytes after compression
	SHA256           string    `json:"sha256"` // of all parts in order

	Source *Source `json:"source,omitempty"` // nil: an older release took the backup
	// Names lists the databases and tables, compressed and in base64. With Recipients it is encrypted too. Empty: unknown.
	Names string `json:"names,omitempty"`
	// Doubt is api.DoubtDrift or api.DoubtDrill if the rows may be wrong. It is stored beside the manifest: see RecordDoubt.
	Doubt string `json:"doubt,omitempty"`

	Recipients crypt.Recipients `json:"recipients,omitempty"` // empty: plain text
	own        *crypt.Keys      // reads the encrypted backup that this process has written
}

// Position returns GTID on MariaDB, which was validated when the manifest was read.
func (m Manifest) Position() mysql.GTIDPos {
	pos, _ := mysql.ParseGTIDPos(m.GTID)
	return pos
}

// Set is Position on either flavour.
func (m Manifest) Set() gtid.Set {
	set, _ := gtid.Parse(m.GTID)
	return set
}

// MySQL reports whether the backup is of a MySQL server.
func (m Manifest) MySQL() bool { return m.Format == backup.MySQLFormat }

// valid reports whether the manifest's GTIDs are readable, and of its format's flavour.
func (m Manifest) valid() bool {
	state, _ := gtid.ParseState(m.State)
	both := state.Union(m.Set().State())
	return both.Empty() || both.Err() == nil && both.IsMySQL() == m.MySQL()
}

func key(a backup.Archive, elements ...string) string {
	return store.Name(a.Group) + "/" + path.Join(elements...)
}

func manifestKey(a backup.Archive, id string) string { return key(a, "full", id+".json") }

func readManifest(ctx context.Context, a backup.Archive, key string) (Manifest, error) {
	var m Manifest
	if err := store.GetJSON(ctx, a.Store, key, &m); err != nil {
		return m, err
	}
	if m.Format > backup.MySQLFormat {
		return m, fmt.Errorf("%s has format %d: upgrade zero", key, m.Format)
	}
	if m.ID == "" || m.ID != store.Name(m.ID) || manifestKey(a, m.ID) != key || m.Parts < 1 || !m.valid() {
		return m, fmt.Errorf("%s: %w: it is not this backup's manifest", key, store.ErrCorrupt)
	}
	return m, nil
}

// list returns the backups, oldest first, and the errors of damaged manifests.
func list(ctx context.Context, a backup.Archive) (backups []Manifest, damage []error, err error) {
	objects, err := a.Store.List(ctx, key(a, "full"))
	if err != nil {
		return nil, nil, err
	}
	listed := map[string]bool{}
	for _, o := range objects {
		listed[o.Key] = true
	}
	objects = slices.DeleteFunc(objects, func(o store.Object) bool { return !strings.HasSuffix(o.Key, ".json") })
	read, errs := make([]Manifest, len(objects)), make([]error, len(objects))
	if err := parallel.Each(ctx, len(objects), manifestReaders, func(ctx context.Context, i int) error {
		if read[i], errs[i] = readManifest(ctx, a, objects[i].Key); history.Damaged(errs[i]) {
			return nil
		}
		return errs[i]
	}); err != nil {
		return nil, nil, err
	}
	for i, m := range read {
		switch err := errs[i]; { // a missing backup has expired meanwhile
		case err == nil:
			for _, kind := range doubtKinds {
				if listed[doubtKey(a, m.ID, kind)] {
					m.Doubt = kind
				}
			}
			backups = append(backups, m)
		case errors.Is(err, store.ErrCorrupt):
			damage = append(damage, err)
		}
	}
	slices.SortStableFunc(backups, func(a, b Manifest) int { return a.Ended.Compare(b.Ended) })
	return backups, damage, nil
}

// Catalog is everything that a storage holds for one host group.
type Catalog struct {
	*history.Tree
	Archive backup.Archive
	Backups []Manifest // oldest first
}

// Load reads a catalog from all manifests, and keeps them in memory: see Overview. Damaged manifests are left out, and listed in Damage.
// Load ignores what was written after asOf. The zero time is no limit.
func Load(ctx context.Context, a backup.Archive, asOf time.Time) (Catalog, error) {
	return load(ctx, a, asOf, history.Load)
}

// Skim is Load with the tree of [history.Skim]. It suits a restore or a search, but not a check of all segments.
func Skim(ctx context.Context, a backup.Archive, asOf time.Time) (Catalog, error) {
	return load(ctx, a, asOf, history.Skim)
}

type treeLoader func(context.Context, backup.Archive, []history.Sighting, time.Time) (*history.Tree, error)

func load(ctx context.Context, a backup.Archive, asOf time.Time, loadTree treeLoader) (Catalog, error) {
	backups, damage, err := list(ctx, a)
	if err != nil {
		return Catalog{}, err
	}
	backups = slices.DeleteFunc(backups, func(m Manifest) bool { return !asOf.IsZero() && m.Ended.After(asOf) })
	var sightings []history.Sighting
	for _, m := range backups {
		sightings = append(sightings, history.Sighting{State: m.State, Time: m.Ended})
	}
	tree, err := loadTree(ctx, a, sightings, asOf)
	if err != nil {
		return Catalog{}, err
	}
	tree.Damage = append(tree.Damage, damage...)
	return Catalog{tree, a, backups}, nil
}

// Base returns the newest backup on a line that ended by the given time. The zero time is no limit.
func (c Catalog) Base(line history.Line, by time.Time) (Manifest, bool) {
	return c.BaseOf(line.Path(), by)
}

// BaseOf is Base on either flavour.
func (c Catalog) BaseOf(line history.Path, by time.Time) (Manifest, bool) {
	var base Manifest
	for _, m := range c.Backups {
		// The later backup of a lagging replica may hold the older data.
		if line.Passes(m.Set(), m.Ended) && (by.IsZero() || !m.Ended.After(by)) && m.Set().Covers(base.Set()) {
			base = m
		}
	}
	return base, base.ID != ""
}
