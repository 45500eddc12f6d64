package full

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"sync"
	"syscall"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	partSize   = 4 << 20 // a part stays in memory, so that its transfer can be repeated
	zstdWindow = 1 << 20
)

func partKey(a backup.Archive, id string, n int) string {
	return key(a, "parts", id, fmt.Sprintf("%08d", n))
}

// partWriter fills one part while it uploads the previous part.
type partWriter struct {
	ctx            context.Context
	archive        backup.Archive
	manifest       *Manifest
	sum            hash.Hash
	filling, spare []byte
	upload         sync.WaitGroup
	err            error // of the upload
}

func (w *partWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(w.filling) == partSize {
			if err := w.send(); err != nil {
				return 0, err
			}
		}
		n := min(len(rest), partSize-len(w.filling))
		w.filling, rest = append(w.filling, rest[:n]...), rest[n:]
	}
	return len(p), nil
}

func (w *partWriter) send() error {
	if w.upload.Wait(); w.err != nil {
		return w.err
	}
	part, key := w.filling, partKey(w.archive, w.manifest.ID, w.manifest.Parts)
	w.filling, w.spare = w.spare[:0], part
	w.manifest.Parts++
	w.manifest.Stored += int64(len(part))
	w.upload.Go(func() {
		w.sum.Write(part)
		w.err = history.Retry(w.ctx, func() error { return w.archive.Store.Put(w.ctx, key, bytes.NewReader(part)) })
	})
	return nil
}

// write stores the output of produce as the parts of m, and fills in Parts, Stored and SHA256.
func (m *Manifest) write(ctx context.Context, a backup.Archive, produce func(io.Writer) error) error {
	// On the heap, the two parts would let as much garbage pile up between collections.
	memory, err := syscall.Mmap(-1, 0, 2*partSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return fmt.Errorf("reserve memory for the backup's parts: %w", err)
	}
	defer syscall.Munmap(memory)
	ctx, cancel := context.WithCancel(ctx)
	parts := &partWriter{ctx: ctx, archive: a, manifest: m, sum: sha256.New(), filling: memory[:0], spare: memory[partSize:partSize]}
	defer parts.upload.Wait()
	defer cancel()
	encoder, err := zstd.NewWriter(parts, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstdWindow))
	if err != nil {
		return err
	}
	if err := produce(encoder); err != nil {
		return err
	}
	if err := encoder.Close(); err != nil {
		return err
	}
	if err := parts.send(); err != nil {
		return err
	}
	parts.upload.Wait()
	m.SHA256 = hex.EncodeToString(parts.sum.Sum(nil))
	return parts.err
}

// partReader joins the parts of a backup.
type partReader struct {
	ctx      context.Context
	archive  backup.Archive
	manifest Manifest
	sum      hash.Hash
	part     bytes.Buffer
	next     int
	err      error // of the download
}

func (r *partReader) Read(p []byte) (int, error) {
	for r.part.Len() == 0 && r.next < r.manifest.Parts && r.err == nil {
		r.err = history.Retry(r.ctx, r.fetch)
		r.sum.Write(r.part.Bytes())
		r.next++
	}
	if r.err != nil {
		return 0, r.err
	}
	return r.part.Read(p)
}

func (r *partReader) fetch() error {
	body, err := r.archive.Store.Get(r.ctx, partKey(r.archive, r.manifest.ID, r.next))
	if err != nil {
		return err
	}
	defer body.Close()
	r.part.Reset()
	r.part.Grow(partSize + 2*bytes.MinRead)
	_, err = r.part.ReadFrom(io.LimitReader(body, partSize+1))
	return err
}

// content decompresses and checks a backup.
type content struct {
	parts   partReader
	decoder *zstd.Decoder
	size    int64
}

func (c *content) Read(p []byte) (int, error) {
	n, err := c.decoder.Read(p)
	c.size += int64(n)
	switch m := &c.parts.manifest; {
	case c.parts.err != nil:
		return 0, fmt.Errorf("backup %s: %w", m.ID, c.parts.err)
	case c.size > m.Size, err == io.EOF && (c.size < m.Size || hex.EncodeToString(c.parts.sum.Sum(nil)) != m.SHA256):
		return 0, fmt.Errorf("backup %s: %w: its size or SHA-256 differs from its manifest", m.ID, store.ErrCorrupt)
	case err != nil && err != io.EOF:
		return 0, fmt.Errorf("backup %s: %w: %v", m.ID, store.ErrCorrupt, err)
	}
	return n, err
}

// Read passes mariadb-backup's stream to consume. It succeeds only if the whole stream matches the manifest.
func (m Manifest) Read(ctx context.Context, a backup.Archive, consume func(io.Reader) error) (err error) {
	c := &content{parts: partReader{ctx: ctx, archive: a, manifest: m, sum: sha256.New()}}
	if c.decoder, err = zstd.NewReader(&c.parts, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false), zstd.WithDecoderMaxWindow(zstdWindow)); err != nil {
		return err
	}
	defer c.decoder.Close()
	if err := consume(c); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, c)
	return err
}

// Verify reads the backup, and compares it with the manifest.
func (m Manifest) Verify(ctx context.Context, a backup.Archive) error {
	return m.Read(ctx, a, func(io.Reader) error { return nil })
}
