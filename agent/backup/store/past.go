package store

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/zerokeeper/zero/transport/progress"
)

// past is a versioned bucket as it was at one time. It only reads.
type past struct {
	bucket   *s3
	at       time.Time
	versions sync.Map // the version ids of the keys that were listed
}

// version is an entry in the history of a key.
type version struct {
	id, coldClass    string
	size             int64
	modified         time.Time
	latest, deletion bool
}

func (p *past) String() string { return p.bucket.name + " as of " + p.at.UTC().Format(time.RFC3339) }
func (p *past) Close() error   { return p.bucket.Close() }

func (p *past) Put(_ context.Context, key string, _ io.Reader) error { return p.refuse("write", key) }
func (p *past) Delete(_ context.Context, key string) error           { return p.refuse("delete", key) }

func (p *past) refuse(op, key string) error {
	return fmt.Errorf("%s %s in %s: %w: old versions are read-only", op, key, p, ErrDenied)
}

func (p *past) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	id, ok := p.versions.Load(key)
	if !ok {
		if _, err := p.list(ctx, key); err != nil {
			return nil, err
		}
		if id, ok = p.versions.Load(key); !ok {
			return nil, fmt.Errorf("read %s in %s: %w", key, p, ErrNotFound)
		}
	}
	return p.bucket.get(ctx, key, id.(string))
}

func (p *past) List(ctx context.Context, dir string) ([]Object, error) {
	prefix, err := dirPrefix(dir)
	if err != nil {
		return nil, err
	}
	return p.list(ctx, prefix)
}

// list returns the objects whose keys begin with prefix.
func (p *past) list(ctx context.Context, prefix string) ([]Object, error) {
	s, newest := p.bucket, map[string]version{}
	for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true, WithVersions: true}) {
		if o.Err != nil {
			return nil, s.explain("list the versions of", prefix, o.Err)
		}
		progress.Note(ctx)
		o.LastModified = created(o)
		// Times may have whole seconds. Within one, a deletion follows its object, and a listing has the newer version first.
		known, ok := newest[o.Key]
		newer := !ok || o.LastModified.After(known.modified) || o.LastModified.Equal(known.modified) && !known.latest && (o.IsLatest || o.IsDeleteMarker)
		if newer && !o.LastModified.After(p.at) {
			newest[o.Key] = version{o.VersionID, coldClass(o), o.Size, o.LastModified, o.IsLatest, o.IsDeleteMarker}
		}
	}
	if err := context.Cause(ctx); err != nil { // a cancelled listing ends without an error
		return nil, err
	}
	var objects []Object
	for key, o := range newest {
		key = strings.TrimPrefix(key, s.prefix)
		if !o.deletion {
			p.versions.Store(key, o.id)
			objects = append(objects, Object{Key: key, Size: o.size, Modified: o.modified, ColdClass: o.coldClass})
		}
	}
	slices.SortFunc(objects, byKey)
	return objects, nil
}

// created returns when a version was made. Versity's gateway dates an old version by its replacement, but its version ids are
// ULIDs, which begin with the true time.
func created(o minio.ObjectInfo) time.Time {
	const digits, length, timeLength = "0123456789ABCDEFGHJKMNPQRSTVWXYZ", 26, 10
	if len(o.VersionID) != length || o.VersionID[0] != '0' || strings.Trim(o.VersionID, digits) != "" {
		return o.LastModified
	}
	var ms int64
	for _, digit := range o.VersionID[:timeLength] {
		ms = ms*int64(len(digits)) + int64(strings.IndexRune(digits, digit))
	}
	return time.UnixMilli(ms)
}
