package full

import (
	"context"
	"encoding/hex"
	"errors"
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
	packed, err := m.encrypt(a, parts)
	if err != nil {
		return err
	}
	encoder, err := zstd.NewWriter(packed, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstdWindow))
	if err != nil {
		return err
	}
	if err := produce(encoder); err != nil {
		return err
	}
	if err := encoder.Close(); err != nil {
		return err
	}
	if err := packed.Close(); err != nil {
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
	case c.size > m.Size, err == io.EOF && (c.size < m.Size || !c.parts.matches()):
		return 0, c.parts.explain(errDiffers)
	case c.parts.err != nil, err != nil && err != io.EOF:
		return 0, c.parts.explain(err)
	}
	return n, err
}

var errDiffers = errors.New("its size or SHA-256 differs from its manifest")

// matches compares the parts with the manifest, after the last one was read.
func (r *partReader) matches() bool { return hex.EncodeToString(r.sum.Sum(nil)) == r.manifest.SHA256 }

// explain reports the backup as damaged only if the download worked, because a broken connection also fails the decoder.
func (r *partReader) explain(err error) error {
	if r.err != nil {
		return fmt.Errorf("backup %s: %w", r.manifest.ID, r.err)
	}
	return fmt.Errorf("backup %s: %w: %v", r.manifest.ID, store.ErrCorrupt, err)
}

// Read passes the backup's stream to consume. It succeeds only if the whole stream matches the manifest.
func (m Manifest) Read(ctx context.Context, a backup.Archive, consume func(io.Reader) error) (err error) {
	if err := m.Readable(a); err != nil {
		return err
	}
	c := &content{}
	if c.parts, err = newPartReader(ctx, a, m); err != nil {
		return err
	}
	defer c.parts.close()
	packed, err := m.decrypt(a, c.parts)
	if err != nil {
		return c.parts.explain(err)
	}
	c.decoder, err = zstd.NewReader(packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(false), zstd.WithDecoderMaxWindow(zstdWindow))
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
// An error that wraps crypt.ErrNoKey says that the stored bytes match, and that nothing has decrypted them.
func (m Manifest) Verify(ctx context.Context, a backup.Archive) error {
	locked := m.Readable(a)
	if locked == nil {
		return m.Read(ctx, a, func(io.Reader) error { return nil })
	}
	parts, err := newPartReader(ctx, a, m)
	if err != nil {
		return err
	}
	defer parts.close()
	if _, err := io.Copy(io.Discard, parts); err != nil || !parts.matches() {
		return parts.explain(errDiffers)
	}
	return locked
}
