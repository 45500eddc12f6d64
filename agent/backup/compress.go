package backup

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// zstdWindow is gzip's. A larger window spends its time on chance matches in numbers and ids.
	zstdWindow = 32 << 10
	chunkSize  = 128 << 10 // of one read from a file
)

// compressors saves continuous mode a new encoder each second.
var compressors sync.Pool

// compressor compresses in its reader's goroutine. A pipe would switch threads for each block.
type compressor struct {
	encoder *zstd.Encoder
	chunk   []byte
	packed  bytes.Buffer
	plain   io.Reader
	left    int64
}

// compress returns size bytes of plain as a zstd stream. Close the stream once.
func compress(plain io.Reader, size int64) (io.ReadCloser, error) {
	c, ok := compressors.Get().(*compressor)
	if !ok {
		encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(zstdWindow), zstd.WithAllLitEntropyCompression(true), zstd.WithLowerEncoderMem(true))
		if err != nil {
			return nil, err
		}
		c = &compressor{encoder: encoder, chunk: make([]byte, chunkSize)}
	}
	c.plain, c.left = plain, size
	c.packed.Reset()
	c.encoder.Reset(&c.packed)
	return c, nil
}

func (c *compressor) Read(p []byte) (int, error) {
	for c.packed.Len() == 0 && c.left > 0 {
		n, err := io.ReadFull(c.plain, c.chunk[:min(chunkSize, c.left)])
		c.left -= int64(n)
		if err == nil {
			_, err = c.encoder.Write(c.chunk[:n])
		}
		if err == nil && c.left == 0 {
			err = c.encoder.Close()
		}
		if err != nil {
			return 0, fmt.Errorf("read the last %d bytes of a segment: %v", c.left, err) // io.EOF would look like the end
		}
	}
	return c.packed.Read(p)
}

func (c *compressor) Close() error {
	compressors.Put(c)
	return nil
}
