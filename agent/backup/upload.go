package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// uploader writes one server's segments, one at a time.
type uploader struct {
	Archive
	server  string
	stored  prometheus.Counter
	encoder *zstd.Encoder // made at first use
}

// put stores a scanned segment, and then its manifest. It returns the completed manifest.
func (u *uploader) put(ctx context.Context, f *logFile, s Segment) (_ Segment, err error) {
	if u.encoder == nil {
		u.encoder, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(zstdWindow), zstd.WithAllLitEntropyCompression(true), zstd.WithLowerEncoderMem(true))
		if err != nil {
			return s, err
		}
	}
	r, w := io.Pipe()
	var sum string
	var compressing sync.WaitGroup
	compressing.Go(func() {
		var err error
		u.encoder.Reset(w)
		if sum, err = f.copy(u.encoder, s); err == nil {
			err = u.encoder.Close()
		}
		w.CloseWithError(err)
	})
	body := &meter{ReadCloser: r}
	err = u.Store.Put(ctx, u.key(s.span(), dataSuffix), body)
	r.Close()
	compressing.Wait()
	if err != nil {
		return s, err
	}
	u.stored.Add(float64(body.bytes))
	s.Server, s.SHA256, s.Stored, s.Archived = u.server, sum, body.bytes, time.Now().UTC()
	return s, store.PutJSON(ctx, u.Store, u.key(s.span(), manifestSuffix), s)
}

// copy writes a segment's bytes to w, and returns their SHA-256.
func (f *logFile) copy(w io.Writer, s Segment) (string, error) {
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(sum, w), f.content(s.From, s.To))
	if err == nil && n != s.Size {
		err = fmt.Errorf("%s has %d bytes for a segment of %d", f.Name(), n, s.Size)
	}
	return hex.EncodeToString(sum.Sum(nil)), err
}

// verify reads a segment back, and compares it with the file. It uploads a damaged object once more.
func (u *uploader) verify(ctx context.Context, f *logFile, s Segment) error {
	var stored error
	var reading sync.WaitGroup
	reading.Go(func() { stored = u.readBack(ctx, s) })
	sum, err := f.copy(io.Discard, s)
	reading.Wait()
	switch {
	case err != nil:
		return err
	case sum != s.SHA256: // the object may be the only good copy
		return fmt.Errorf("%s differs from %s: check both with mariadb-binlog", f.Name(), u.key(s.span(), manifestSuffix))
	case !damaged(stored):
		return stored
	}
	if s, err = u.put(ctx, f, s); err != nil {
		return err
	}
	if err = u.readBack(ctx, s); errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("%w: the storage lost a confirmed upload: %v", store.ErrCorrupt, err)
	}
	return err
}

func (u *uploader) readBack(ctx context.Context, s Segment) error {
	stored, err := u.manifest(ctx, s.span())
	if err != nil {
		return err
	}
	if stored.SHA256 != s.SHA256 || stored.Before != s.Before || stored.After != s.After {
		return fmt.Errorf("%s: %w", u.key(s.span(), manifestSuffix), store.ErrCorrupt)
	}
	return drain(u.open(ctx, stored, s.span()))
}
