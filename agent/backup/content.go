package backup

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	maxWindow = 8 << 20  // accepted in a stored object
	maxHeader = 64 << 10 // of a binary log
)

// Open returns a segment as a binary log file. If the size or the checksum is wrong, store.ErrCorrupt replaces io.EOF.
// A segment stays readable after continuous mode has merged it into a larger segment.
func (a Archive) Open(ctx context.Context, s Segment) (io.ReadCloser, error) {
	c, err := a.find(ctx, s)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (a Archive) find(ctx context.Context, s Segment) (*content, error) {
	c, err := a.open(ctx, s, s.span())
	if !errors.Is(err, store.ErrNotFound) {
		return c, err
	}
	l, listErr := a.list(ctx, s.Log)
	if listErr != nil {
		return nil, listErr
	}
	for _, merged := range l.manifests {
		if merged != s.span() && merged.contains(s.span()) {
			return a.open(ctx, s, merged)
		}
	}
	return nil, err
}

// Verify reads a segment, and compares it with its manifest.
func (a Archive) Verify(ctx context.Context, s Segment) error {
	r, err := a.Open(ctx, s)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, r)
	return err
}

// open reads s from the object of in, which contains s.
func (a Archive) open(ctx context.Context, s Segment, in span) (*content, error) {
	key := a.key(in, dataSuffix)
	body, err := a.Store.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	c := &content{key: key, want: s, body: meter{ReadCloser: body}, sum: sha256.New()}
	if c.decoder, err = zstd.NewReader(bufio.NewReaderSize(&c.body, chunkSize), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false), zstd.WithDecoderMaxWindow(maxWindow)); err != nil {
		return nil, errors.Join(err, body.Close())
	}
	c.plain = c.decoder
	if in != s.span() {
		if err := c.narrow(in); err != nil {
			return nil, errors.Join(c.explain(err), c.Close())
		}
	}
	return c, nil
}

// content decompresses and checks a segment.
type content struct {
	key     string
	want    Segment
	body    meter
	decoder *zstd.Decoder
	plain   io.Reader
	sum     hash.Hash // nil: the caller checks the bytes
	size    int64
}

// narrow skips the parts of a larger segment that are not wanted.
func (c *content) narrow(in span) error {
	length, skip := c.want.To-c.want.From, c.want.From-in.from
	header, err := io.ReadAll(io.LimitReader(c.decoder, min(c.want.Size-length, maxHeader)))
	if err != nil {
		return err
	}
	if in.from == 0 { // the header is part of the span
		skip -= int64(len(header))
	}
	_, err = io.CopyN(io.Discard, c.decoder, skip)
	c.plain = io.MultiReader(bytes.NewReader(header), io.LimitReader(c.decoder, length))
	return err
}

func (c *content) Read(p []byte) (int, error) {
	n, err := c.plain.Read(p)
	if c.sum != nil {
		c.sum.Write(p[:n])
	}
	c.size += int64(n)
	switch {
	case c.size > c.want.Size, err == io.EOF && (c.size < c.want.Size || c.sum != nil && hex.EncodeToString(c.sum.Sum(nil)) != c.want.SHA256):
		return 0, c.explain(errors.New("its size or SHA-256 differs from its manifest"))
	case err != nil && err != io.EOF:
		return 0, c.explain(err)
	}
	return n, err
}

// explain blames the object only if the download worked.
func (c *content) explain(err error) error {
	if c.body.err != nil {
		return c.body.err
	}
	return fmt.Errorf("%s: %w: %v", c.key, store.ErrCorrupt, err)
}

func (c *content) Close() error {
	c.decoder.Close()
	return c.body.Close()
}

// meter counts a reader's bytes, and keeps its error.
type meter struct {
	io.ReadCloser
	bytes int64
	err   error
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	m.bytes += int64(n)
	if err != nil && err != io.EOF {
		m.err = err
	}
	return n, err
}
