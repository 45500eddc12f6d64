package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/zerokeeper/zero/transport/progress"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	partSize = 5 << 20 // the minimum of S3
	maxParts = 10000   // a limit of S3
	// MaxObject bounds an object, in bytes.
	MaxObject int64 = partSize * maxParts

	attempts     = 3 // of one request
	abortTimeout = 5 * time.Second
)

// s3 is a store in a bucket.
type s3 struct {
	core      *minio.Core
	transport *http.Transport
	keys      *keyring
	bucket    string
	prefix    string // empty, or ends in a slash
	name      string

	wrote, versioned atomic.Bool // versioned: the last write made a version
}

// openS3 repeats neither the endpoint nor the location in its errors, because people put keys into URLs.
func openS3(cfg Config) (_ *s3, err error) {
	u, ok := parseOrigin(cfg.Endpoint)
	if !ok {
		return nil, errors.New("the S3 endpoint must be https://HOST[:PORT] or http://HOST[:PORT]")
	}
	location := strings.TrimSuffix(cfg.Location, "/")
	s := &s3{name: location + " at " + u.Host}
	s.bucket, s.prefix, _ = strings.Cut(strings.TrimPrefix(location+"/", "s3://"), "/")
	switch {
	case s3utils.CheckValidBucketName(s.bucket) != nil || strings.Contains(s.bucket, ":"):
		return nil, errors.New("a bucket name has 3 to 63 letters, digits, dots and hyphens")
	case checkKey(s.prefix+"key") != nil:
		return nil, errors.New("an element of the prefix is empty or begins with a dot")
	case cfg.CAFile != "" && u.Scheme != "https":
		return nil, errors.New("a CA file needs an https endpoint")
	}
	if s.keys, err = newKeyring(cfg); err != nil {
		return nil, err
	}
	if s.transport, err = newTransport(u, cfg.CAFile, stallTimeout); err != nil {
		return nil, err
	}
	lookup := minio.BucketLookupPath
	if cfg.VirtualHost {
		lookup = minio.BucketLookupDNS
	}
	s.core, err = minio.NewCore(u.Host, &minio.Options{
		Creds: credentials.New(s.keys), Secure: u.Scheme == "https",
		Region: cmp.Or(cfg.Region, regionOf(u)), BucketLookup: lookup, Transport: repeater{s.transport}, MaxRetries: attempts,
	})
	if err != nil {
		return nil, err
	}
	s.core.SetS3EnableDualstack(false) // would replace an Amazon endpoint's name
	return s, nil
}

// parseOrigin accepts http[s]://HOST[:PORT].
func parseOrigin(text string) (url.URL, bool) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.TrimSuffix(text, "/") != u.Scheme+"://"+u.Host {
		return url.URL{}, false
	}
	return url.URL{Scheme: u.Scheme, Host: u.Host}, true
}

func (s *s3) String() string { return s.name }

func (s *s3) Close() error {
	s.transport.CloseIdleConnections()
	s.keys.close()
	return nil
}

// Put cuts the parts itself, so that a small object of unknown size takes one request and little memory.
func (s *s3) Put(ctx context.Context, key string, r io.Reader) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if whole, ok := r.(*bytes.Reader); ok && whole.Len() < partSize {
		body := lend(whole)
		defer body.Close()
		return s.putWhole(ctx, key, body.reader, body.size, body.md5)
	}
	part, err := newPart()
	if err != nil {
		return err
	}
	defer part.Close()
	if err := part.fill(r); err != nil {
		return err
	}
	if part.size < partSize {
		return s.putWhole(ctx, key, part.body, part.size, part.md5())
	}
	id, err := s.core.NewMultipartUpload(ctx, s.bucket, s.prefix+key, minio.PutObjectOptions{})
	if err != nil {
		return s.explain("write", key, err)
	}
	if err = s.putParts(ctx, key, id, part, r); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		if s.core.AbortMultipartUpload(ctx, s.bucket, s.prefix+key, id) != nil {
			return fmt.Errorf("%w; an incomplete multipart upload may remain", err)
		}
	}
	return err
}

func (s *s3) putWhole(ctx context.Context, key string, body func() io.Reader, size int64, md5 string) error {
	put := func() (minio.UploadInfo, error) {
		return s.core.PutObject(ctx, s.bucket, s.prefix+key, body(), size, md5, "", minio.PutObjectOptions{DisableContentSha256: true})
	}
	stored, err := put()
	// Some services take one write a second to a key, and the client's own attempts end sooner.
	if minio.ToErrorResponse(err).StatusCode == http.StatusTooManyRequests && wait.Sleep(ctx, time.Second) {
		stored, err = put()
	}
	if err == nil {
		progress.Note(ctx)
		s.noteWrite(stored.VersionID)
	}
	return s.explain("write", key, err)
}

func (s *s3) putParts(ctx context.Context, key, id string, part *part, rest io.Reader) error {
	var parts []minio.CompletePart
	for n := 1; part.size > 0; n++ {
		if n > maxParts {
			return fmt.Errorf("write %s in %s: an object has at most %d bytes", key, s, MaxObject)
		}
		stored, err := s.core.PutObjectPart(ctx, s.bucket, s.prefix+key, id, n, part.body(), part.size,
			minio.PutObjectPartOptions{Md5Base64: part.md5(), DisableContentSha256: true})
		if err != nil {
			return s.explain("write", key, err)
		}
		progress.Note(ctx)
		parts = append(parts, minio.CompletePart{PartNumber: n, ETag: stored.ETag})
		if part.size < partSize {
			break
		}
		if err := part.fill(rest); err != nil {
			return err
		}
	}
	_, err := s.core.CompleteMultipartUpload(ctx, s.bucket, s.prefix+key, id, parts, minio.PutObjectOptions{})
	return s.explain("write", key, err)
}

func (s *s3) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	return s.get(ctx, key, "")
}

// get opens a version of an object. The empty version is the current one.
func (s *s3) get(ctx context.Context, key, version string) (io.ReadCloser, error) {
	body, info, _, err := s.core.GetObject(ctx, s.bucket, s.prefix+key, minio.GetObjectOptions{VersionID: version})
	if err != nil {
		return nil, s.explain("read", key, err)
	}
	return &download{ctx: ctx, s: s, key: key, version: version, etag: info.ETag, body: body}, nil
}

// download resumes after a broken connection. Servers close the connection of a reader that pauses, as a replay does.
type download struct {
	ctx           context.Context
	s             *s3
	key, version  string
	etag          string
	body          io.ReadCloser
	start, offset int64 // of body, and of the next byte
}

func (d *download) Close() error { return d.body.Close() }

func (d *download) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	d.offset += int64(n)
	if err == nil || err == io.EOF {
		progress.Note(d.ctx)
		return n, err
	}
	rest := minio.GetObjectOptions{VersionID: d.version}
	if d.offset > d.start && errors.Join(rest.SetRange(d.offset, 0), rest.SetMatchETag(d.etag)) == nil {
		var body io.ReadCloser
		if body, _, _, err = d.s.core.GetObject(d.ctx, d.s.bucket, d.s.prefix+d.key, rest); err == nil {
			_ = d.body.Close() // broken already
			d.body, d.start = body, d.offset
		}
	}
	return n, d.s.explain("read", d.key, err)
}

// dirPrefix returns what the keys below dir begin with.
func dirPrefix(dir string) (string, error) {
	if dir == "" {
		return "", nil
	}
	return dir + "/", checkKey(dir)
}

func byKey(a, b Object) int { return strings.Compare(a.Key, b.Key) }

func (s *s3) List(ctx context.Context, dir string) ([]Object, error) {
	return s.list(ctx, dir, true)
}

// ListDir serves the function ListDir.
func (s *s3) ListDir(ctx context.Context, dir string) ([]Object, []string, error) {
	entries, err := s.list(ctx, dir, false)
	if err != nil {
		return nil, nil, err
	}
	return oneLevel(dir, entries)
}

// coldClass returns the storage class of an object that may be offline. Intelligent tiering has optional offline tiers.
func coldClass(o minio.ObjectInfo) string {
	switch o.StorageClass {
	case "GLACIER", "DEEP_ARCHIVE", "INTELLIGENT_TIERING":
		return o.StorageClass
	}
	return ""
}

func (s *s3) list(ctx context.Context, dir string, recursive bool) ([]Object, error) {
	dir, err := dirPrefix(dir)
	if err != nil {
		return nil, err
	}
	return s.listKeys(ctx, dir, recursive)
}

func (s *s3) listKeys(ctx context.Context, prefix string, recursive bool) ([]Object, error) {
	var objects []Object
	for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: recursive}) {
		if o.Err != nil {
			return nil, s.explain("list", prefix, o.Err)
		}
		progress.Note(ctx)
		objects = append(objects, Object{Key: strings.TrimPrefix(o.Key, s.prefix), Size: o.Size, Modified: o.LastModified, ColdClass: coldClass(o)})
	}
	slices.SortFunc(objects, byKey)
	return objects, ctx.Err() // a cancelled listing ends without an error
}

func (s *s3) Delete(ctx context.Context, key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	err := s.explain("delete", key, s.core.RemoveObject(ctx, s.bucket, s.prefix+key, minio.RemoveObjectOptions{}))
	if err == nil || errors.Is(err, ErrNotFound) {
		progress.Note(ctx)
		return nil
	}
	return err
}

// DeleteBatch serves DeleteAll. It deletes singly each key whose removal the answer does not confirm.
// That serves a storage without batches, and gives a refusal its key and cause.
func (s *s3) DeleteBatch(ctx context.Context, keys []string) error {
	objects := make([]minio.ObjectInfo, len(keys))
	for i, key := range keys {
		if err := checkKey(key); err != nil {
			return err
		}
		objects[i].Key = s.prefix + key
	}
	results, err := s.core.RemoveObjectsWithIter(ctx, s.bucket, slices.Values(objects), minio.RemoveObjectsOptions{})
	if err != nil {
		return s.explain("delete", "objects", err)
	}
	gone := make(map[string]bool, len(keys))
	for r := range results {
		if r.Err == nil {
			gone[r.ObjectName] = true
			progress.Note(ctx)
		}
	}
	return deleteEach(ctx, s, slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return gone[s.prefix+key] }))
}

// lockPattern matches a refusal because of a lock. Servers share no code for it.
var lockPattern = regexp.MustCompile(`(?i)object ?lock|\bWORM\b|retention ?policy`)

// explain adds the operation and the sentinel to an error of the client. It leaves out the server's message, which may
// repeat the access key.
func (s *s3) explain(op, key string, err error) error {
	said := minio.ToErrorResponse(err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled), errors.Is(err, ErrDenied):
	case said.Code == "NoSuchKey", said.Code == "NoSuchVersion":
		err = ErrNotFound
	case said.Code == "InvalidObjectState":
		err = fmt.Errorf("%w: %w, such as GLACIER: bring it back with the storage's RestoreObject, and exempt the archive from lifecycle transitions", ErrDenied, ErrCold)
	case said.Code == "NoSuchBucket":
		err = fmt.Errorf("%w: create the bucket", ErrNoBucket)
	case said.StatusCode == http.StatusInsufficientStorage, strings.Contains(said.Code, "Quota"):
		err = fmt.Errorf("%w (%.64s)", ErrFull, said.Code)
	case said.Code == "ExpiredToken" && s.keys.renewable:
		s.keys.reject()
		err = fmt.Errorf("%w: the session token has expired, and %s will be asked for a new one", ErrUnavailable, s.keys.name)
	case said.Code == "ExpiredToken", said.Code == "InvalidToken":
		s.keys.reject()
		err = fmt.Errorf("%w (%s): get a new session token", ErrDenied, said.Code)
	case op != "read" && said.StatusCode/100 == 4 && lockPattern.MatchString(said.Code+" "+said.Message):
		err = fmt.Errorf("%w (%.64s): the object is locked: use a bucket that locks versions, and lets a key be replaced and deleted", ErrDenied, said.Code)
	case said.StatusCode == http.StatusForbidden, said.StatusCode == http.StatusUnauthorized,
		said.Code == "AuthorizationHeaderMalformed", said.Code == "PermanentRedirect", said.Code == "XAdminUserNotFound":
		if said.Code != "AccessDenied" { // the source may have newer keys
			s.keys.reject()
		}
		err = fmt.Errorf("%w (%.64s): check the keys, the region, the bucket's policy and the clock", ErrDenied, said.Code)
	case said.StatusCode != 0:
		err = fmt.Errorf("%w: HTTP status %d (%.64s)", ErrUnavailable, said.StatusCode, said.Code)
	default:
		err = fmt.Errorf("%w: %v", ErrUnavailable, err) // a wrapped io.EOF would look like an object's end
	}
	return fmt.Errorf("%s %s in %s: %w", op, key, s, err)
}
