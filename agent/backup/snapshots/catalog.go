package snapshots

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
	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	format = 1 // of manifests

	idTime         = "20060102T150405.000Z"
	manifestSuffix = ".json"
	stateSuffix    = ".snap.zst"
	configSuffix   = ".yaml.zst"
)

// ErrNone means that an archive has no snapshot of the wanted age.
var ErrNone = errors.New("no snapshot of the keepers")

// Manifest describes a complete snapshot.
type Manifest struct {
	Format    int       `json:"format"`
	ID        string    `json:"id"`
	ClusterID string    `json:"clusterId"` // of the keepers
	Time      time.Time `json:"time"`
	Index     uint64    `json:"index"`    // of the last log entry in the state
	Cluster   string    `json:"cluster"`  // the configuration's name
	ConfigID  string    `json:"configId"` // the configuration's version

	StateSHA256  string           `json:"stateSha256"` // of the stored objects
	ConfigSHA256 string           `json:"configSha256"`
	Recipients   crypt.Recipients `json:"recipients,omitempty"` // empty: plain text
}

// Entry is a snapshot as a listing shows it.
type Entry struct {
	ClusterID string
	ID        string
	Time      time.Time
}

func root(a backup.Archive) string { return store.Name(a.Group) + "/keepers" }

func key(a backup.Archive, clusterID, id, suffix string) string {
	return path.Join(root(a), store.Name(clusterID), id+suffix)
}

// entryOf reads the key of any of a snapshot's objects.
func entryOf(key string) (Entry, bool) {
	stamp, rest, _ := strings.Cut(path.Base(key), "-")
	nonce, _, _ := strings.Cut(rest, ".")
	taken, err := time.Parse(idTime, stamp)
	return Entry{ClusterID: path.Base(path.Dir(key)), ID: stamp + "-" + nonce, Time: taken}, err == nil
}

// complete returns the snapshots that have a manifest, oldest first.
func complete(objects []store.Object) []Entry {
	var entries []Entry
	for _, o := range objects {
		if e, ok := entryOf(o.Key); ok && strings.HasSuffix(o.Key, manifestSuffix) {
			entries = append(entries, e)
		}
	}
	slices.SortStableFunc(entries, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	return entries
}

// List returns the archive's snapshots of all clusters, oldest first. It reads no object.
func List(ctx context.Context, a backup.Archive) ([]Entry, error) {
	objects, err := a.Store.List(ctx, root(a))
	return complete(objects), err
}

// Newest returns the last snapshot before a time. The zero time is no limit.
func Newest(ctx context.Context, a backup.Archive, before time.Time) (Entry, error) {
	entries, err := List(ctx, a)
	if err != nil {
		return Entry{}, err
	}
	if len(entries) == 0 {
		return Entry{}, fmt.Errorf("%s has %w for host group %s", a.Store, ErrNone, a.Group)
	}
	for _, e := range slices.Backward(entries) {
		if before.IsZero() || e.Time.Before(before) {
			return e, nil
		}
	}
	return Entry{}, fmt.Errorf("%w is that old: the first is of %s", ErrNone, entries[0].Time.Format(time.RFC3339))
}

// Manifest reads the snapshot's manifest.
func (e Entry) Manifest(ctx context.Context, a backup.Archive) (Manifest, error) {
	var m Manifest
	name := key(a, e.ClusterID, e.ID, manifestSuffix)
	switch err := store.GetJSON(ctx, a.Store, name, &m); {
	case err != nil:
		return Manifest{}, err
	case m.Format > format:
		return Manifest{}, fmt.Errorf("%s in %s has format %d: use a newer release of zero", name, a.Store, m.Format)
	case m.Format != format || m.ID != e.ID || m.ClusterID != e.ClusterID:
		return Manifest{}, fmt.Errorf("%s in %s: %w: it does not describe that snapshot", name, a.Store, store.ErrCorrupt)
	}
	return m, nil
}
