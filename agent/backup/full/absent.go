package full

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	pageParts = 1000 // fill one page of a listing, and share the first five digits of their names
	maxPages  = 100_000
	// glancePages is the size up to which Glance lists a backup whole.
	glancePages = 5
)

// Present compares a listing of the backup's parts with the manifest. It reads no part.
// The error wraps store.ErrCorrupt if parts are missing or cut, and store.ErrCold if they are offline.
// A backup that has just expired is no error.
func (m Manifest) Present(ctx context.Context, a backup.Archive) error {
	found, err := m.count(ctx, a, m.pages())
	if err != nil || found == (stock{m.Parts, m.Stored}) {
		return err
	}
	return m.incomplete(ctx, a)
}

// Glance is Present, but lists only the first and the last parts of a large backup. A lifecycle rule deletes the first ones
// first, and an interrupted copy lacks the last ones.
func (m Manifest) Glance(ctx context.Context, a backup.Archive) error {
	pages := m.pages()
	if len(pages) <= glancePages {
		return m.Present(ctx, a)
	}
	want := m.Parts - (len(pages)-2)*pageParts
	found, err := m.count(ctx, a, slices.Delete(pages, 1, len(pages)-1))
	if err != nil || found.parts == want {
		return err
	}
	return m.incomplete(ctx, a)
}

// pages returns the beginnings of the parts' names.
func (m Manifest) pages() (prefixes []string) {
	if m.Parts <= pageParts {
		return []string{""}
	}
	for page := range min((m.Parts-1)/pageParts+1, maxPages) { // a damaged manifest may have any number
		prefixes = append(prefixes, fmt.Sprintf("%05d", page))
	}
	return prefixes
}

// stock counts parts and their bytes.
type stock struct {
	parts  int
	stored int64
}

// errEmptyPage ends a count that can no longer be complete.
var errEmptyPage = errors.New("a page of parts is empty")

func (m Manifest) count(ctx context.Context, a backup.Archive, pages []string) (sum stock, _ error) {
	found, cold := make([]stock, len(pages)), make([][]store.Object, len(pages))
	err := store.ListPrefixes(ctx, a.Store, key(a, "parts", m.ID), pages, func(_ context.Context, i int, objects []store.Object) error {
		var page stock
		for _, o := range objects {
			if n, err := strconv.Atoi(path.Base(o.Key)); err == nil && n < m.Parts && o.Key == partKey(a, m.ID, n) {
				page = stock{page.parts + 1, page.stored + o.Size}
				if o.ColdClass != "" {
					cold[i] = ends(append(cold[i], o))
				}
			}
		}
		found[i] = page
		if page.parts == 0 {
			return errEmptyPage
		}
		return nil
	})
	for _, page := range found {
		sum = stock{sum.parts + page.parts, sum.stored + page.stored}
	}
	if errors.Is(err, errEmptyPage) {
		return sum, nil
	}
	if err != nil {
		return sum, err
	}
	return sum, m.online(ctx, a, slices.Concat(cold...))
}

func (m Manifest) incomplete(ctx context.Context, a backup.Archive) error {
	if m.Expired(ctx, a) {
		return nil
	}
	return fmt.Errorf("backup %s: %w: some of its %d parts are missing or have another size", m.ID, store.ErrCorrupt, m.Parts)
}

// Expired reports whether the storage says that the backup's manifest is gone.
func (m Manifest) Expired(ctx context.Context, a backup.Archive) bool {
	_, err := readManifest(ctx, a, manifestKey(a, m.ID))
	return errors.Is(err, store.ErrNotFound)
}
