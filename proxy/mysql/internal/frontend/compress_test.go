package frontend

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

// TestCompressedConn: whatever is written arrives, in pieces of any size, with deadlines between them.
func TestCompressedConn(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 1))
		codec := []compression{deflate{}, zstandard{}}[seed%2]
		near, far := net.Pipe()
		var want []byte
		for range rng.IntN(20) {
			part := bytes.Repeat([]byte{byte(rng.Uint32())}, rng.IntN(5000))
			if rng.IntN(2) == 0 {
				for i := range part {
					part[i] = byte(rng.Uint32())
				}
			}
			want = append(want, part...)
		}
		most := 1 + rng.IntN(3000)
		go func() {
			w := &compressedConn{Conn: near, codec: codec}
			for rest := want; len(rest) > 0; {
				n := min(len(rest), most)
				if _, err := w.Write(rest[:n]); err != nil {
					t.Error(err)
				}
				rest = rest[n:]
			}
			near.Close()
		}()
		r := &compressedConn{Conn: far, codec: codec}
		var got []byte
		buf := make([]byte, 700)
		for {
			_ = far.SetReadDeadline(time.Now().Add(time.Duration(rng.IntN(30)) * time.Microsecond)) // fails once the writer is done
			n, err := r.Read(buf)
			got = append(got, buf[:n]...)
			var late net.Error
			if errors.As(err, &late) && late.Timeout() {
				continue
			}
			if err != nil {
				if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrClosedPipe) {
					t.Error(err)
				}
				break
			}
		}
		far.Close()
		if !bytes.Equal(got, want) {
			t.Fatalf("seed %d: %d bytes arrived, %d were sent", seed, len(got), len(want))
		}
	}
}

// oneRead is a connection from which just b is read.
type oneRead struct {
	net.Conn
	io.Reader
}

func (c oneRead) Read(p []byte) (int, error) { return c.Reader.Read(p) }

// FuzzCompressed: no packet takes more memory than it may unpack to.
func FuzzCompressed(f *testing.F) {
	packed, err := deflate{}.pack(bytes.Repeat([]byte("a"), 1000))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(append([]byte{byte(len(packed)), 0, 0, 0, 0xe8, 3, 0}, packed...), false)
	f.Add([]byte{3, 0, 0, 0, 0, 0, 0, 1, 2, 3}, true)
	f.Add([]byte{0xff, 0xff, 0xff, 0, 0xff, 0xff, 0xff}, true)
	f.Fuzz(func(t *testing.T, sent []byte, zstd bool) {
		var codec compression = deflate{}
		if zstd {
			codec = zstandard{}
		}
		c := &compressedConn{Conn: oneRead{Reader: bytes.NewReader(sent)}, codec: codec}
		buf := make([]byte, 1<<16)
		for {
			if _, err := c.Read(buf); err != nil {
				return
			}
			if cap(c.raw) > 4*len(sent)+64 {
				t.Fatalf("%d bytes kept of %d", cap(c.raw), len(sent))
			}
		}
	})
}
