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
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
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
	bucket    string
	prefix    string // empty, or ends in a slash
	name      string
}

// openS3 repeats neither the endpoint nor the location in its errors, because people put keys into URLs.
func openS3(cfg Config) (*s3, error) {
	u, err := url.Parse(cfg.Endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		strings.TrimSuffix(cfg.Endpoint, "/") != u.Scheme+"://"+u.Host {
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
	case cfg.AccessKeyID == "" || cfg.SecretAccessKey == "":
		return nil, errors.New("an access key id and a secret key are required for S3")
	case cfg.CAFile != "" && u.Scheme != "https":
		return nil, errors.New("a CA file needs an https endpoint")
	}
	if s.transport, err = newTransport(cfg.CAFile, stallTimeout); err != nil {
		return nil, err
	}
	lookup := minio.BucketLookupPath
	if cfg.VirtualHost {
		lookup = minio.BucketLookupDNS
	}
	s.core, err = minio.NewCore(u.Host, &minio.Options{
		Creds: credentials.NewStaticV4(cfg.AccessKeyID, cfg.SecretAccessKey, ""), Secure: u.Scheme == "https",
		Region: cmp.Or(cfg.Region, "us-east-1"), BucketLookup: lookup, Transport: s.transport, MaxRetries: attempts,
	})
	if err != nil {
		return nil, err
	}
	s.core.SetS3EnableDualstack(false) // would replace an Amazon endpoint's name
	return s, nil
}

func (s *s3) String() string { return s.name }

func (s *s3) Close() error {
	s.transport.CloseIdleConnections()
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
		return s.putWhole(ctx, key, body.reader(), body.size, body.md5)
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
		return s.putWhole(ctx, key, part.body(), part.size, part.md5())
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

func (s *s3) putWhole(ctx context.Context, key string, body io.Reader, size int64, md5 string) error {
	_, err := s.core.PutObject(ctx, s.bucket, s.prefix+key, body, size, md5, "", minio.PutObjectOptions{DisableContentSha256: true})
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
	body, info, _, err := s.core.GetObject(ctx, s.bucket, s.prefix+key, minio.GetObjectOptions{})
	if err != nil {
		return nil, s.explain("read", key, err)
	}
	return &download{ctx: ctx, s: s, key: key, etag: info.ETag, body: body}, nil
}

// download resumes after a broken connection. Servers close the connection of a reader that pauses, as a replay does.
type download struct {
	ctx           context.Context
	s             *s3
	key, etag     string
	body          io.ReadCloser
	start, offset int64 // of body, and of the next byte
}

func (d *download) Close() error { return d.body.Close() }

func (d *download) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	d.offset += int64(n)
	if err == nil || err == io.EOF {
		return n, err
	}
	var rest minio.GetObjectOptions
	if d.offset > d.start && errors.Join(rest.SetRange(d.offset, 0), rest.SetMatchETag(d.etag)) == nil {
		var body io.ReadCloser
		if body, _, _, err = d.s.core.GetObject(d.ctx, d.s.bucket, d.s.prefix+d.key, rest); err == nil {
			_ = d.body.Close() // broken already
			d.body, d.start = body, d.offset
		}
	}
	return n, d.s.explain("read", d.key, err)
}

func (s *s3) List(ctx context.Context, dir string) ([]Object, error) {
	if dir != "" {
		if err := checkKey(dir); err != nil {
			return nil, err
		}
		dir += "/"
	}
	var objects []Object
	for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix + dir, Recursive: true}) {
		if o.Err != nil {
			return nil, s.explain("list", dir, o.Err)
		}
		objects = append(objects, Object{strings.TrimPrefix(o.Key, s.prefix), o.Size, o.LastModified})
	}
	slices.SortFunc(objects, func(a, b Object) int { return strings.Compare(a.Key, b.Key) })
	return objects, ctx.Err() // a cancelled listing ends without an error
}

func (s *s3) Delete(ctx context.Context, key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	err := s.explain("delete", key, s.core.RemoveObject(ctx, s.bucket, s.prefix+key, minio.RemoveObjectOptions{}))
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// explain adds the operation and the sentinel to an error of the client. It leaves out the server's message, which may
// repeat the access key.
func (s *s3) explain(op, key string, err error) error {
	said := minio.ToErrorResponse(err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
	case said.Code == "NoSuchKey":
		err = ErrNotFound
	case said.Code == "NoSuchBucket":
		err = fmt.Errorf("%w: create the bucket", ErrNoBucket)
	case said.StatusCode == http.StatusInsufficientStorage, strings.Contains(said.Code, "Quota"):
		err = fmt.Errorf("%w (%.64s)", ErrFull, said.Code)
	case said.StatusCode == http.StatusForbidden, said.StatusCode == http.StatusUnauthorized,
		said.Code == "AuthorizationHeaderMalformed", said.Code == "PermanentRedirect", said.Code == "XAdminUserNotFound":
		err = fmt.Errorf("%w (%.64s): check the keys, the region, the bucket's policy and the clock", ErrDenied, said.Code)
	case said.StatusCode != 0:
		err = fmt.Errorf("%w: HTTP status %d (%.64s)", ErrUnavailable, said.StatusCode, said.Code)
	default:
		err = fmt.Errorf("%w: %v", ErrUnavailable, err) // a wrapped io.EOF would look like an object's end
	}
	return fmt.Errorf("%s %s in %s: %w", op, key, s, err)
}
