package store

import (
	"context"
	"errors"
	"os"
	"slices"
	"sort"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/internal/parallel"
	"github.com/zerokeeper/zero/transport/progress"
)

// listers is how many prefixes are listed at once.
const listers = 16

// Visitor receives the sorted objects of the prefix with the index i. It is called concurrently, and again after a retry.
type Visitor func(ctx context.Context, i int, objects []Object) error

// ListPrefixes lists a large directory in parts, several at once, and keeps none in memory. A prefix is the beginning of a
// name in dir, without a slash.
// It uses the store's method ListPrefixes if there is one. A wrapper implements that method by calling ListPrefixes.
func ListPrefixes(ctx context.Context, s Store, dir string, prefixes []string, visit Visitor) error {
	if err := checkKey(dir); err != nil || len(prefixes) == 0 {
		return err
	}
	if able, ok := s.(interface {
		ListPrefixes(ctx context.Context, dir string, prefixes []string, visit Visitor) error
	}); ok {
		return able.ListPrefixes(ctx, dir, prefixes, visit)
	}
	all, err := s.List(ctx, dir)
	if err != nil {
		return err
	}
	return visitEach(ctx, prefixes, visit, func(_ context.Context, prefix string) ([]Object, error) {
		return beginning(all, dir+"/"+prefix, func(o Object) string { return o.Key }), nil
	})
}

func visitEach(ctx context.Context, prefixes []string, visit Visitor, list func(context.Context, string) ([]Object, error)) error {
	return parallel.Each(ctx, len(prefixes), listers, func(ctx context.Context, i int) error {
		objects, err := list(ctx, prefixes[i])
		if err != nil {
			return err
		}
		return visit(ctx, i, objects)
	})
}

// beginning returns the elements of a sorted list whose names begin with prefix.
func beginning[T any](list []T, prefix string, name func(T) string) []T {
	list = list[sort.Search(len(list), func(i int) bool { return name(list[i]) >= prefix }):]
	return list[:sort.Search(len(list), func(i int) bool { return !strings.HasPrefix(name(list[i]), prefix) })]
}

// ListPrefixes serves the function ListPrefixes.
func (s *s3) ListPrefixes(ctx context.Context, dir string, prefixes []string, visit Visitor) error {
	return visitEach(ctx, prefixes, visit, func(ctx context.Context, prefix string) ([]Object, error) {
		return s.listKeys(ctx, dir+"/"+prefix, true)
	})
}

// ListPrefixes serves the function ListPrefixes.
func (p *past) ListPrefixes(ctx context.Context, dir string, prefixes []string, visit Visitor) error {
	return visitEach(ctx, prefixes, visit, func(ctx context.Context, prefix string) ([]Object, error) {
		return p.list(ctx, dir+"/"+prefix)
	})
}

// ListPrefixes serves the function ListPrefixes.
func (d directory) ListPrefixes(ctx context.Context, dir string, prefixes []string, visit Visitor) error {
	var names []string
	f, err := os.Open(d.path(dir))
	if err == nil {
		names, err = f.Readdirnames(0)
		f.Close()
	}
	if err = d.explain("list", dir, err); err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	slices.Sort(names)
	return visitEach(ctx, prefixes, visit, func(ctx context.Context, prefix string) (objects []Object, _ error) {
		for _, name := range beginning(names, prefix, func(name string) string { return name }) {
			found, err := d.objectsAt(ctx, dir+"/"+name)
			if err != nil && !errors.Is(err, ErrNotFound) {
				return nil, err
			}
			objects = append(objects, found...)
		}
		progress.Note(ctx)
		slices.SortFunc(objects, byKey)
		return objects, nil
	})
}

// objectsAt returns the object with that key, or those below it.
func (d directory) objectsAt(ctx context.Context, key string) ([]Object, error) {
	switch info, err := os.Lstat(d.path(key)); {
	case err != nil:
		return nil, d.explain("list", key, err)
	case info.IsDir():
		return d.List(ctx, key)
	case info.Mode().IsRegular():
		return []Object{{Key: key, Size: info.Size(), Modified: info.ModTime()}}, nil
	}
	return nil, nil
}
