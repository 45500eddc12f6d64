package frontend

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Compressed wraps nc in the compression that a client's capabilities ask for. It returns nc if they ask for none.
func Compressed(nc net.Conn, caps uint32) net.Conn {
	switch {
	case caps&packet.CapCompress != 0:
		return &compressedConn{Conn: nc, codec: deflate{}}
	case caps&packet.CapZstd != 0:
		return &compressedConn{Conn: nc, codec: zstandard{}}
	}
	return nc
}

const (
	compressedHeader = 7  // u24 length, u8 sequence id, u24 length when unpacked; 0: it is not packed
	worthPacking     = 50 // bytes; shorter payloads hardly shrink
)

// compressedConn is a client connection with compression. Its framing is independent of the MySQL
// packets inside.
type compressedConn struct {
	net.Conn
	codec compression
	raw   []byte // not yet unpacked; lets a read resume after a timeout
	plain []byte // unpacked and not read yet
	seq   byte   // of the next packet that is written
}

type compression interface {
	pack(b []byte) ([]byte, error)
	unpack(b []byte, size int) ([]byte, error)
}

// NetConn gives package link the socket.
func (c *compressedConn) NetConn() net.Conn { return c.Conn }

func (c *compressedConn) Read(p []byte) (int, error) {
	for len(c.plain) == 0 {
		if err := c.readMore(compressedHeader); err != nil {
			return 0, err
		}
		size := compressedHeader + u24(c.raw)
		if err := c.readMore(size); err != nil {
			return 0, err
		}
		if err := c.next(size); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.plain)
	c.plain = c.plain[n:]
	return n, nil
}

// readMore reads until raw has size bytes. After an error, raw keeps the bytes received.
func (c *compressedConn) readMore(size int) error {
	for len(c.raw) < size {
		if cap(c.raw) == len(c.raw) { // grow with the data; the header is not trusted
			c.raw = append(c.raw, 0)[:len(c.raw)]
		}
		n, err := c.Conn.Read(c.raw[len(c.raw):min(size, cap(c.raw))])
		c.raw = c.raw[:len(c.raw)+n]
		if err != nil && len(c.raw) < size {
			return err
		}
	}
	return nil
}

// next unpacks the packet that raw begins with.
func (c *compressedConn) next(size int) error {
	unpacked, body := u24(c.raw[4:]), c.raw[compressedHeader:size]
	c.seq = c.raw[3] + 1
	if unpacked == 0 {
		c.plain = append([]byte(nil), body...)
	} else {
		plain, err := c.codec.unpack(body, unpacked)
		if err != nil || len(plain) != unpacked {
			return fmt.Errorf("%w: compressed packet of %d bytes: %d unpacked, want %d: %v", packet.ErrMalformed, len(body), len(plain), unpacked, err)
		}
		c.plain = plain
	}
	c.raw = append([]byte(nil), c.raw[size:]...)
	return nil
}

func (c *compressedConn) Write(p []byte) (written int, err error) {
	for len(p) > 0 {
		part := p[:min(len(p), packet.MaxPayload)]
		body, unpacked := part, 0
		if len(part) >= worthPacking {
			packed, err := c.codec.pack(part)
			if err != nil {
				return written, fmt.Errorf("compress: %w", err)
			}
			if len(packed) < len(part) {
				body, unpacked = packed, len(part)
			}
		}
		out := make([]byte, 0, compressedHeader+len(body))
		out = append(out, byte(len(body)), byte(len(body)>>8), byte(len(body)>>16), c.seq, byte(unpacked), byte(unpacked>>8), byte(unpacked>>16))
		if _, err := c.Conn.Write(append(out, body...)); err != nil {
			return written, err
		}
		c.seq++
		written += len(part)
		p = p[len(part):]
	}
	return written, nil
}

func u24(b []byte) int { return int(b[0]) | int(b[1])<<8 | int(b[2])<<16 }

// deflate is zlib's format.
type deflate struct{}

var deflaters = sync.Pool{New: func() any {
	w, err := zlib.NewWriterLevel(nil, zlib.BestSpeed)
	if err != nil {
		panic("zlib: " + err.Error()) // only for a level that does not exist
	}
	return w
}}

func (deflate) pack(b []byte) ([]byte, error) {
	w := deflaters.Get().(*zlib.Writer)
	defer deflaters.Put(w)
	var out bytes.Buffer
	w.Reset(&out)
	if _, err := w.Write(b); err != nil {
		return nil, err
	}
	err := w.Close()
	return out.Bytes(), err
}

func (deflate) unpack(b []byte, size int) ([]byte, error) {
	r, err := zlib.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer // grows with the data; size is not trusted
	_, err = io.Copy(&out, io.LimitReader(r, int64(size)+1))
	return out.Bytes(), err
}

// zstandard is MySQL's alternative to zlib.
type zstandard struct{}

var (
	zstdEncoder = sync.OnceValues(func() (*zstd.Encoder, error) { return zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1)) })
	zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(packet.MaxPayload+1))
	})
)

func (zstandard) pack(b []byte) ([]byte, error) {
	e, err := zstdEncoder()
	if err != nil {
		return nil, err
	}
	return e.EncodeAll(b, nil), nil
}

func (zstandard) unpack(b []byte, _ int) ([]byte, error) {
	d, err := zstdDecoder()
	if err != nil {
		return nil, err
	}
	return d.DecodeAll(b, nil)
}
