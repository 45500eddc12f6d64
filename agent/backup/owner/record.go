package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// maxFormer bounds the former owners in a record.
const maxFormer = 16

// record names an archive's owner. The zero record means that there is none.
type record struct {
	Cluster string    `json:"cluster"`
	Since   time.Time `json:"since"`
	By      string    `json:"by,omitempty"` // the datasource whose agent wrote the record; empty for an operator
	// Former owners do not get the archive back because the owner is silent.
	Former []string `json:"former,omitempty"`
	MySQL  bool     `json:"mysql,omitempty"` // the archive takes only MySQL's transactions; otherwise only MariaDB's
	// Exclusive stays with the archive, so it also binds a cluster whose agents lack the setting.
	Exclusive bool `json:"exclusive,omitempty"`
}

func key(a backup.Archive, name string) string { return store.Name(a.Group) + "/" + name }

func read(ctx context.Context, a backup.Archive) (record, error) {
	var r record
	switch err := store.GetJSON(ctx, a.Store, key(a, "owner.json"), &r); {
	case errors.Is(err, store.ErrNotFound):
		return record{}, nil
	case err != nil:
		return record{}, err
	case r.Cluster == "":
		return record{}, fmt.Errorf("%s in %s: %w: it names no cluster", key(a, "owner.json"), a.Store, store.ErrCorrupt)
	}
	return r, nil
}

// pass makes cluster the archive's owner, and lists r's cluster among the former owners.
func (r record) pass(ctx context.Context, a backup.Archive, cluster, by string) error {
	former := slices.DeleteFunc(append(slices.Clone(r.Former), r.Cluster), func(id string) bool { return id == "" || id == cluster })
	next := record{Cluster: cluster, Since: time.Now().UTC(), By: by, MySQL: r.MySQL, Exclusive: r.Exclusive, Former: former[max(0, len(former)-maxFormer):]}
	return next.put(ctx, a)
}

func (r record) put(ctx context.Context, a backup.Archive) error {
	return store.PutJSON(ctx, a.Store, key(a, "owner.json"), r)
}

// Of returns the id of the cluster that owns an archive, or "". The error for a damaged record wraps store.ErrCorrupt.
func Of(ctx context.Context, a backup.Archive) (string, error) {
	r, err := read(ctx, a)
	return r.Cluster, err
}

// Exclusive reports whether an agent with [Config].Exclusive has owned the archive. Its errors are those of [Of].
func Exclusive(ctx context.Context, a backup.Archive) (bool, error) {
	r, err := read(ctx, a)
	return r.Exclusive, err
}

// Assign gives an archive to a cluster without any proof. It replaces a damaged record.
func Assign(ctx context.Context, a backup.Archive, cluster string) error {
	if cluster == "" {
		return errors.New("an archive's owner needs a cluster id")
	}
	r, err := read(ctx, a)
	if err != nil && !errors.Is(err, store.ErrCorrupt) {
		return err
	}
	return r.pass(ctx, a, cluster, "")
}
