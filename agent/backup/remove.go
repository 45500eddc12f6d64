package backup

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/internal/parallel"
	"github.com/zerokeeper/zero/agent/backup/store"
)

// RemoveFiles deletes whole files, given all of their segments from an Overview. It lists each file once more, and keeps one
// that has changed, because the caller has judged other contents.
func (a Archive) RemoveFiles(ctx context.Context, segments []Segment) error {
	files := slices.CompactFunc(slices.Clone(segments), func(a, b Segment) bool { return a.Log == b.Log })
	return parallel.Each(ctx, len(files), logReaders, func(ctx context.Context, i int) error {
		objects, err := a.Store.List(ctx, a.dir(files[i].Log))
		if judged := files[i].in; err != nil || judged == nil || judged.listing != fingerprintOf(objects) {
			return err
		}
		found := a.listingOf(objects)
		if len(files[i].in.damage) > 0 { // nothing tells what a damaged manifest describes, so its segment stays
			found.manifests = slices.DeleteFunc(found.manifests, func(m span) bool {
				unread := !slices.ContainsFunc(segments, func(s Segment) bool { return s.span().contains(m) })
				if unread {
					delete(found.data, object{m, false})
					delete(found.data, object{m, true})
				}
				return unread
			})
		}
		return a.removeListed(ctx, found)
	})
}

// removeListed deletes the manifests first, so that no reader finds one without its data.
func (a Archive) removeListed(ctx context.Context, l listing) error {
	var manifests, data []string
	for _, s := range slices.Backward(l.manifests) {
		manifests = append(manifests, a.key(s, manifestSuffix))
	}
	for o := range l.data {
		data = append(data, a.dataKey(o))
	}
	if err := store.DeleteAll(ctx, a.Store, manifests); err != nil {
		return err
	}
	return store.DeleteAll(ctx, a.Store, data)
}

// RemoveOrphans deletes the files that have no manifest, and no upload since a time. An interrupted RemoveFiles leaves them.
// The files of the known segments are not listed.
func (a Archive) RemoveOrphans(ctx context.Context, known []Segment, before time.Time) error {
	_, dirs, err := store.ListDir(ctx, a.Store, a.dir(""))
	if err != nil {
		return err
	}
	described := map[string]bool{}
	for _, s := range known {
		described[s.Log] = true
	}
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { return described[path.Base(dir)] })
	return parallel.Each(ctx, len(dirs), logReaders, func(ctx context.Context, i int) error {
		objects, err := a.Store.List(ctx, dirs[i])
		found := a.listingOf(objects)
		if err != nil || len(found.manifests) > 0 || slices.ContainsFunc(objects, func(o store.Object) bool { return !o.Modified.Before(before) }) {
			return err
		}
		return a.removeListed(ctx, found)
	})
}
