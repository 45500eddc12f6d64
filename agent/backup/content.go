package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	maxWindow = 8 << 20  // accepted in a stored object
	maxHeader = 64 << 10 // of a binary log
)

// Open returns a segment as a binary log file. If the size or the checksum is wrong, store.ErrCorrupt replaces io.EOF.
// A segment stays readable after continuous mode has merged it into a larger segment.
// Without the key of an encrypted segment, the error wraps crypt.ErrNoKey.
func (a Archive) Open(ctx context.Context, s Segment) (io.ReadCloser, error) {
	var c *content
	err := a.find(ctx, s, func(in Segment) (err error) {
		c, err = a.open(ctx, s, in)
		return err
	})
	if err != nil {
		return nil, err
	}
	if s.Recipients != "" { // age has its own proof, which also holds for a repeated upload with other random bytes
		c.sum = nil
	}
	return c, nil
}

// find calls read with s. If that object is missing, find calls read again with the segment into which s was merged.
func (a Archive) find(ctx context.Context, s Segment, read func(in Segment) error) error {
	err := read(s)
	// A second merge may replace the larger segment too.
	for tried := []span{s.span()}; errors.Is(err, store.ErrNotFound) && len(tried) <= listAttempts; {
		l, listErr := a.list(ctx, s.Log)
		if listErr != nil {
			return listErr
		}
		i := slices.IndexFunc(l.manifests, func(larger span) bool { return larger.contains(s.span()) && !slices.Contains(tried, larger) })
		if i < 0 {
			break
		}
		tried = append(tried, l.manifests[i])
		var merged Segment
		if merged, err = a.manifest(ctx, l.manifests[i]); err == nil {
			err = read(merged)
		}
	}
	return err
}

// Verify reads a segment, and compares it with its manifest.
// An error that wraps crypt.ErrNoKey says that the stored bytes match, and that nothing has decrypted them.
func (a Archive) Verify(ctx context.Context, s Segment) error {
	return a.find(ctx, s, func(in Segment) error {
		if locked := a.Reads(in); locked != nil {
			return cmp.Or(a.verifyStored(ctx, in), locked)
		}
		if s.Recipients != "" { // only the whole object has a checksum
			s = in
		}
		c, err := a.open(ctx, s, in)
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = io.Copy(io.Discard, c)
		return err
	})
}

// open reads s from the object of in, which contains s.
func (a Archive) open(ctx context.Context, s, in Segment) (*content, error) {
	if err := a.Reads(in); err != nil {
		return nil, err
	}
	key := a.dataKey(in.object())
	body, err := a.Store.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	c := &content{key: key, want: s, body: meter{ReadCloser: body}, sum: sha256.New()}
	if s.Recipients != "" {
		c.body.sum = c.sum
	}
	var packed io.Reader = bufio.NewReaderSize(&c.body, chunkSize)
	if in.Recipients != "" {
		if packed, err = a.Keys.Decrypt(packed); err != nil {
			return nil, errors.Join(c.explain(crypt.Unexpected(err)), body.Close())
		}
	}
	if c.decoder, err = zstd.NewReader(packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false), zstd.WithDecoderMaxWindow(maxWindow)); err != nil {
		return nil, errors.Join(err, body.Close())
	}
	c.plain = c.decoder
	if in.span() != s.span() {
		if err := c.narrow(in.span()); err != nil {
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

// narrow limits the reader to the wanted byte range of a larger segment, into which the wanted one was merged. It keeps
// the binary log's header.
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
	if c.sum != nil && c.body.sum == nil {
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

// explain returns the download's error if there was one, and otherwise reports the object as corrupt. A broken connection
// also fails the decoder, and must not make a sound object look damaged.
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

// meter counts and hashes a reader's bytes, and keeps its error.
type meter struct {
	io.ReadCloser
	bytes int64
	sum   hash.Hash // may be nil
	err   error
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	m.bytes += int64(n)
	if m.sum != nil {
		m.sum.Write(p[:n])
	}
	if err != nil && err != io.EOF {
		m.err = err
	}
	return n, err
}
