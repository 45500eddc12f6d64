package store

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"time"
)

// The causes of a failed operation. After ErrUnavailable the outcome of a write is unknown.
var (
	ErrConfig      = errors.New("bad storage settings")
	ErrNotFound    = errors.New("no such object")
	ErrNoBucket    = errors.New("the bucket or directory does not exist")
	ErrDenied      = errors.New("the storage denies access")
	ErrUnavailable = errors.New("the storage is unavailable")
	ErrFull        = errors.New("the storage is full")
	ErrCorrupt     = errors.New("the object is damaged")
	// ErrCold comes together with ErrDenied.
	ErrCold = errors.New("the object is in a cold storage class")
)

// maxJSON bounds a manifest, in bytes.
const maxJSON = 32 << 20

// Config names a storage. A directory needs only Location.
type Config struct {
	Location    string // an existing directory's absolute path, or s3://bucket[/prefix]
	Endpoint    string // http[s]://host[:port]
	Region      string // empty: the region in the endpoint's name, or else us-east-1
	VirtualHost bool   // the bucket goes into the host name instead of the path
	CAFile      string // empty: the system's authorities

	AccessKeyID, SecretAccessKey string
	SessionToken                 string // of temporary keys

	// Credentials names a source in place of the keys: environment, file, web-identity, container or instance.
	Credentials string
	// CredentialsFrom is the file's path, or the service's http[s]://host[:port]. There is no default.
	CredentialsFrom string

	// VersionsAt opens a versioned bucket read-only, as it was at that time. Zero: the present.
	VersionsAt time.Time
}

// Object describes a stored object.
type Object struct {
	Key      string
	Size     int64 // bytes
	Modified time.Time
	// ColdClass is the storage class if that may keep the object offline. Only Get tells whether it does, with ErrCold.
	ColdClass string
}

// Store is safe for concurrent use.
type Store interface {
	// Put stores what r yields, at most MaxObject bytes, and replaces an older object. An error of r stores nothing.
	// Put does not use r after it returns.
	Put(ctx context.Context, key string, r io.Reader) error
	// Get opens an object, or returns ErrNotFound.
	Get(ctx context.Context, key string) (io.ReadCloser, error)
	// List returns all objects below dir, sorted by key. The empty dir is the whole store.
	List(ctx context.Context, dir string) ([]Object, error)
	// Delete removes an object. A missing object is no error.
	Delete(ctx context.Context, key string) error
	// String names the store without secrets.
	String() string
	// Close releases idle connections.
	Close() error
}

// Open checks cfg without contacting the storage. Errors wrap ErrConfig.
func Open(cfg Config) (Store, error) {
	switch {
	case strings.HasPrefix(cfg.Location, "s3://"):
		s, err := openS3(cfg)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
		if !cfg.VersionsAt.IsZero() {
			return &past{bucket: s, at: cfg.VersionsAt}, nil
		}
		return s, nil
	case !filepath.IsAbs(cfg.Location):
		return nil, fmt.Errorf("%w: the storage must be an absolute path or s3://BUCKET/PREFIX", ErrConfig)
	case cfg.Endpoint != "":
		return nil, fmt.Errorf("%w: the directory %s takes no S3 endpoint", ErrConfig, cfg.Location)
	case cfg.Credentials != "" || !cfg.VersionsAt.IsZero():
		return nil, fmt.Errorf("%w: the directory %s has no credentials and no versions", ErrConfig, cfg.Location)
	}
	return directory(filepath.Clean(cfg.Location)), nil
}

// Name turns text into one element of a key. Different texts give different names.
func Name(text string) string {
	var b strings.Builder
	for i, c := range []byte(text) {
		if 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_' || c == '.' && i > 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "=%02X", c)
		}
	}
	return b.String()
}

// checkKey keeps a key inside the store. Keys come from manifests too.
func checkKey(key string) error {
	if !fs.ValidPath(key) || strings.Contains("/"+key, "/.") {
		return fmt.Errorf("%q is not a valid object key", key)
	}
	return nil
}

// PutJSON stores v as JSON.
func PutJSON(ctx context.Context, s Store, key string, v any) error {
	data, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", key, err)
	}
	if len(data) >= maxJSON {
		return fmt.Errorf("encode %s: a manifest has at most %d bytes", key, maxJSON)
	}
	return s.Put(ctx, key, bytes.NewReader(append(data, '\n')))
}

// GetJSON reads an object into v. It returns ErrCorrupt if the object is not such JSON.
func GetJSON(ctx context.Context, s Store, key string, v any) error {
	r, err := s.Get(ctx, key)
	if err != nil {
		return err
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, maxJSON))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, v); err != nil {
		return fmt.Errorf("read %s in %s: %w: %w", key, s, ErrCorrupt, err)
	}
	return nil
}
