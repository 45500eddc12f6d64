package full

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
)

const (
	partSize   = 4 << 20 // a part stays in memory, so that its transfer can be repeated
	zstdWindow = 1 << 20
)

func partKey(a backup.Archive, id string, n int) string {
	return key(a, "parts", id, fmt.Sprintf("%08d", n))
}

// write stores the output of produce as the parts of m, and fills in Parts, Stored and SHA256.
func (m *Manifest) write(ctx context.Context, a backup.Archive, produce func(io.Writer) error) error {
	parts, err := newPartWriter(ctx, a, m)
	if err != nil {
		return err
	}
	defer parts.close()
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
	return parts.flush()
}

// content decompresses and checks a backup.
type content struct {
	parts   *partReader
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
	c := &content{}
	if c.parts, err = newPartReader(ctx, a, m); err != nil {
		return err
	}
	defer c.parts.close()
	c.decoder, err = zstd.NewReader(c.parts, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false), zstd.WithDecoderMaxWindow(zstdWindow))
	if err != nil {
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
