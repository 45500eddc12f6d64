package zabbix

import (
	"bytes"
	"cmp"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

// Flags is the fifth byte of a frame.
type Flags byte

// The bits of Flags, and the combinations that Encode writes.
const (
	FlagProtocol Flags = 1
	FlagZlib     Flags = 2
	FlagLarge    Flags = 4

	Plain      = FlagProtocol
	Compressed = FlagProtocol | FlagZlib
)

// The defaults of Limits.
const (
	DefaultMaxSize = 64 << 20
	DefaultTimeout = 30 * time.Second
)

const (
	magic      = "ZBXD"
	headerSize = 13
	maxRatio   = 1032 // DEFLATE cannot compress better
)

// The errors of Read. After any of them, close the connection without an answer.
var (
	ErrFrame    = errors.New("zabbix: bad frame")
	ErrTooLarge = errors.New("zabbix: frame too large")
	ErrBusy     = errors.New("zabbix: the memory for frames is in use; the peer must send again")
)

// Limits bounds the memory and the time of a frame.
type Limits struct {
	MaxSize int           // of a body in bytes, both before and after decompression; zero means DefaultMaxSize
	Budget  *Budget       // optional
	Timeout time.Duration // of one Receive or Send; zero means DefaultTimeout
}

// Frame is a received frame. Its Body is decompressed.
type Frame struct {
	Flags Flags
	Body  []byte
	share share
}

// Release returns the frame's bytes to the Budget. Further calls do nothing.
func (f *Frame) Release() { _ = f.share.resize(0) }

// Receive reads one frame within the timeout.
func (l Limits) Receive(c net.Conn) (*Frame, error) {
	if err := c.SetReadDeadline(l.deadline()); err != nil {
		return nil, err
	}
	return Read(c, l)
}

// Send writes a Message or a Config as one frame within the timeout.
func (l Limits) Send(c net.Conn, flags Flags, v any) error {
	body, err := Marshal(v)
	if err != nil {
		return err
	}
	if err := c.SetWriteDeadline(l.deadline()); err != nil {
		return err
	}
	_, err = c.Write(Encode(flags, body))
	return err
}

func (l Limits) deadline() time.Time { return time.Now().Add(cmp.Or(l.Timeout, DefaultTimeout)) }

// Read reads one frame. It allocates memory as bytes arrive, whatever the header claims.
// It returns io.EOF if r ends before the first byte. Other errors of r are wrapped.
func Read(r io.Reader, l Limits) (*Frame, error) {
	flags, length, size, err := readHeader(r)
	if err != nil {
		return nil, err
	}
	return readBody(r, l, flags, length, size)
}

func readBody(r io.Reader, l Limits, flags Flags, length, size uint64) (_ *Frame, err error) {
	if limit := cmp.Or(l.MaxSize, DefaultMaxSize); max(length, size) > uint64(max(limit, 0)) {
		return nil, fmt.Errorf("%w: %d bytes, and the limit is %d", ErrTooLarge, max(length, size), limit)
	}
	f := &Frame{Flags: flags, share: share{budget: l.Budget}}
	f.Body, err = fill(r, int(length), &f.share)
	if err != nil {
		err = readError("body", err)
	} else if flags&FlagZlib != 0 {
		err = f.inflate(int(size))
	}
	if err != nil {
		f.Release()
		return nil, err
	}
	return f, nil
}

// readHeader returns the body's length as sent, and its size after decompression.
func readHeader(r io.Reader) (flags Flags, length, size uint64, err error) {
	var b [16]byte
	if _, err := io.ReadFull(r, b[:5]); err == io.EOF {
		return 0, 0, 0, err
	} else if err != nil {
		return 0, 0, 0, readError("header", err)
	}
	if string(b[:4]) != magic {
		return 0, 0, 0, fmt.Errorf("%w: the header does not start with %s; check the port and the TLS settings", ErrFrame, magic)
	}
	if flags = Flags(b[4]); flags&^(FlagZlib|FlagLarge) != FlagProtocol {
		return 0, 0, 0, fmt.Errorf("%w: unknown flags %#02x", ErrFrame, b[4])
	}
	if flags&FlagLarge != 0 {
		_, err = io.ReadFull(r, b[:])
		length, size = binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:])
	} else {
		_, err = io.ReadFull(r, b[:8])
		length, size = uint64(binary.LittleEndian.Uint32(b[:])), uint64(binary.LittleEndian.Uint32(b[4:]))
	}
	if err != nil {
		return 0, 0, 0, readError("header", err)
	}
	if flags&FlagZlib == 0 {
		size = length // Zabbix ignores the reserved field of a plain frame
	}
	return flags, length, size, nil
}

var errLonger = errors.New("longer than the header says")

func readError(part string, err error) error {
	switch err {
	case io.EOF, io.ErrUnexpectedEOF:
		return fmt.Errorf("%w: the %s is truncated", ErrFrame, part)
	case errLonger:
		return fmt.Errorf("%w: the %s is %w", ErrFrame, part, err)
	}
	return fmt.Errorf("read the %s of a frame: %w", part, err)
}

// fill reads n bytes into a buffer that grows with them. The buffer has a spare byte, which shows trailing bytes without another wait.
func fill(r io.Reader, n int, s *share) ([]byte, error) {
	var b []byte
	for len(b) < n {
		if len(b) == cap(b) {
			size := min(max(2*len(b), freeSize), n)
			if err := s.resize(size); err != nil {
				return nil, err
			}
			if size == n {
				size++
			}
			b = append(make([]byte, 0, size), b...)
		}
		got, err := r.Read(b[len(b):cap(b)])
		if b = b[:len(b)+got]; err != nil && len(b) < n {
			return nil, err
		}
	}
	if len(b) > n {
		return nil, errLonger
	}
	return b, nil
}

// inflate decompresses the body. It charges the budget first, so that a frame without room costs no CPU time.
func (f *Frame) inflate(size int) error {
	if size/maxRatio > len(f.Body) {
		return fmt.Errorf("%w: %d compressed bytes cannot hold %d bytes", ErrFrame, len(f.Body), size)
	}
	if err := f.share.resize(len(f.Body) + size); err != nil {
		return err
	}
	body, err := decompress(f.Body, size)
	if err != nil {
		return fmt.Errorf("%w: the body does not decompress to %d bytes: %v", ErrFrame, size, err) // %w could pass for the connection's EOF
	}
	f.Body = body
	return f.share.resize(size)
}

func decompress(packed []byte, size int) ([]byte, error) {
	z, err := zlib.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	body, err := fill(z, size, new(share))
	if err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(z, make([]byte, 1)); err != io.EOF { // the end of the stream verifies the checksum
		return nil, cmp.Or(err, errLonger)
	}
	return body, nil
}

var compressors = sync.Pool{New: func() any { return zlib.NewWriter(nil) }}

// Encode returns the frame for a body below 4 GiB. It ignores FlagLarge, because a proxy refuses a large header in most answers.
func Encode(flags Flags, body []byte) []byte {
	frame := make([]byte, headerSize)
	copy(frame, magic)
	frame[4] = byte(FlagProtocol | flags&FlagZlib)
	if flags&FlagZlib == 0 {
		frame = append(frame, body...)
	} else {
		binary.LittleEndian.PutUint32(frame[9:], uint32(len(body)))
		b, z := bytes.NewBuffer(frame), compressors.Get().(*zlib.Writer)
		z.Reset(b)
		_, _ = z.Write(body) // a bytes.Buffer never fails
		_ = z.Close()
		frame = b.Bytes()
		compressors.Put(z)
	}
	binary.LittleEndian.PutUint32(frame[5:], uint32(len(frame)-headerSize))
	return frame
}
