package store

import (
	"context"
	"slices"
	"strings"
)

// maxBatch is the most keys that S3 deletes in one request.
const maxBatch = 1000

// DeleteAll removes objects in no particular order. After an error, any of them may remain. A missing object is no error.
// It uses the store's method DeleteBatch if there is one. A wrapper implements that method by calling DeleteAll.
func DeleteAll(ctx context.Context, s Store, keys []string) error {
	able, ok := s.(interface {
		DeleteBatch(ctx context.Context, keys []string) error
	})
	if !ok {
		return deleteEach(ctx, s, keys)
	}
	for batch := range slices.Chunk(keys, maxBatch) {
		if err := able.DeleteBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func deleteEach(ctx context.Context, s Store, keys []string) error {
	for _, key := range keys {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := s.Delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// ListDir returns the objects and the directories directly below dir, both sorted. A directory is named by its whole
// path, as List takes it, and may be empty.
// It uses the store's method ListDir if there is one. A wrapper implements that method by calling ListDir.
func ListDir(ctx context.Context, s Store, dir string) (objects []Object, dirs []string, err error) {
	if able, ok := s.(interface {
		ListDir(ctx context.Context, dir string) ([]Object, []string, error)
	}); ok {
		return able.ListDir(ctx, dir)
	}
	all, err := s.List(ctx, dir)
	if err != nil {
		return nil, nil, err
	}
	return oneLevel(dir, all)
}

// oneLevel reduces a listing of dir to what ListDir returns.
func oneLevel(dir string, all []Object) (objects []Object, dirs []string, _ error) {
	prefix, err := dirPrefix(dir)
	if err != nil {
		return nil, nil, err
	}
	for _, o := range all {
		switch name, _, deeper := strings.Cut(strings.TrimPrefix(o.Key, prefix), "/"); {
		case name == "": // some tools store an empty object for a directory
		case deeper:
			dirs = append(dirs, prefix+name)
		default:
			objects = append(objects, o)
		}
	}
	slices.Sort(dirs)
	return objects, slices.Compact(dirs), nil
}
