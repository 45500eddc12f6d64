package link

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// scriptConn is a net.Conn that yields given bytes in pieces of random length and records what is written.
type scriptConn struct {
	net.Conn
	in       []byte
	rng      *rand.Rand
	most     int // bytes of one read
	out      bytes.Buffer
	writes   int
	failFrom int // writes from this one on fail; 0: none
}

func (c *scriptConn) Read(p []byte) (int, error) {
	if len(c.in) == 0 {
		return 0, io.EOF
	}
	n := min(len(p), len(c.in), 1+c.rng.IntN(c.most))
	copy(p, c.in[:n])
	c.in = c.in[n:]
	return n, nil
}

func (c *scriptConn) Write(p []byte) (int, error) {
	c.writes++
	if c.failFrom > 0 && c.writes >= c.failFrom {
		return 0, io.ErrClosedPipe
	}
	return c.out.Write(p)
}

func (c *scriptConn) Close() error                     { return nil }
func (c *scriptConn) SetReadDeadline(time.Time) error  { return nil }
func (c *scriptConn) SetWriteDeadline(time.Time) error { return nil }
func (c *scriptConn) SetDeadline(time.Time) error      { return nil }

// TestLinkPassesEveryByte passes packets of all sizes through a link, read in pieces of all sizes.
func TestLinkPassesEveryByte(t *testing.T) {
	for seed := range uint64(24) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var in []byte
		var sizes []int
		for range 20 {
			n := rng.IntN([]int{2, 40, 5000, 2 * workBufferSize}[rng.IntN(4)])
			payload := make([]byte, n)
			for i := range payload {
				payload[i] = byte(rng.Uint32())
			}
			sizes = append(sizes, n)
			in = packet.AppendPacket(in, byte(len(sizes)), payload)
		}
		src := &scriptConn{in: bytes.Clone(in), rng: rng, most: []int{1, 7, 1000, 1 << 20}[seed%4]}
		dst := &scriptConn{}
		from, to := Link{Net: src}, Link{Net: dst}
		if seed%2 == 0 {
			from.small = make([]byte, 64)
			from.buf = from.small
		}
		from.PassTo(&to)
		for i, n := range sizes {
			h, err := from.Peek(rng.IntN(600))
			if err != nil || h.Size != n || h.Seq != byte(i+1) {
				t.Fatalf("seed %d packet %d: %+v, %v", seed, i, h, err)
			}
			if seq, err := from.SkipPacket(h); err != nil || seq != h.Seq || from.Split {
				t.Fatalf("seed %d packet %d: %v, split %v", seed, i, err, from.Split)
			}
			if rng.IntN(5) == 0 {
				if err := from.Pass(); err != nil {
					t.Fatal(err)
				}
				from.Settle()
			}
		}
		if err := from.Pass(); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(dst.out.Bytes(), in) {
			t.Fatalf("seed %d: %d bytes came out as %d others", seed, len(in), dst.out.Len())
		}
		from.Settle()
		if seed%2 == 1 && from.buf != nil {
			t.Fatalf("seed %d: a link without a small buffer keeps %d bytes while idle", seed, len(from.buf))
		}
		if _, err := from.Peek(0); !errors.Is(err, io.EOF) {
			t.Fatalf("at the end: %v", err)
		}
		from.Drop()
	}
}

func TestLinkContinuedPackets(t *testing.T) {
	for _, n := range []int{packet.MaxPayload, packet.MaxPayload + 1} {
		payload := bytes.Repeat([]byte{0xfe}, n)
		in := packet.AppendPackets(nil, payload)
		in = packet.AppendPacket(in, 9, []byte("next"))
		rng := rand.New(rand.NewPCG(1, 1))
		dst := &scriptConn{}
		to := Link{Net: dst}
		from := Link{Net: &scriptConn{in: in, rng: rng, most: 1 << 30}, to: &to}
		h, err := from.Peek(32)
		if err != nil {
			t.Fatal(err)
		}
		seq, err := from.SkipPacket(h)
		if err != nil || int(seq) != n/packet.MaxPayload {
			t.Fatalf("%d bytes: last sequence id %d, %v", n, seq, err)
		}
		if h, err = from.Peek(10); err != nil || string(h.Data) != "next" {
			t.Fatalf("%d bytes: then %+v, %v", n, h, err)
		}
		if err := from.Pass(); err != nil {
			t.Fatal(err)
		}
		from.Drop()
		if !bytes.Equal(dst.out.Bytes(), in[:len(in)-8]) {
			t.Fatalf("%d bytes were not passed on as they came", n)
		}
		again := Link{Net: &scriptConn{in: in, rng: rng, most: 1 << 30}}
		whole, _, err := again.ReadPayload(n)
		if err != nil || !bytes.Equal(whole, payload) {
			t.Fatalf("read %d of %d bytes, %v", len(whole), n, err)
		}
		again = Link{Net: &scriptConn{in: in, rng: rng, most: 1 << 30}}
		if _, _, err := again.ReadPayload(n - 1); !errors.Is(err, packet.ErrMalformed) {
			t.Fatalf("a payload above the limit: %v", err)
		}
	}
}

func TestLinkErrors(t *testing.T) {
	long := packet.AppendPacket(nil, 1, make([]byte, 100_000))
	rng := rand.New(rand.NewPCG(1, 1))
	to := Link{Net: &scriptConn{failFrom: 2}}
	from := Link{Net: &scriptConn{in: long, rng: rng, most: 5000}, to: &to}
	h, err := from.Peek(0)
	if err != nil {
		t.Fatal(err)
	}
	var pass *PassError
	if _, err := from.SkipPacket(h); !errors.As(err, &pass) || !from.Split {
		t.Errorf("failed to write: %v, split %v", err, from.Split)
	}
	from = Link{Net: &scriptConn{in: long[:50_000], rng: rng, most: 5000}, to: &Link{Net: &scriptConn{}}}
	if h, err = from.Peek(0); err != nil {
		t.Fatal(err)
	}
	if _, err := from.SkipPacket(h); !errors.Is(err, io.ErrUnexpectedEOF) || !from.Split {
		t.Errorf("cut short: %v, split %v", err, from.Split)
	}
	for n := 1; n < 8; n++ {
		from = Link{Net: &scriptConn{in: packet.AppendPacket(nil, 0, []byte("abcd"))[:n], rng: rng, most: 1}}
		if _, err := from.Peek(4); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes of a packet: %v", n, err)
		}
	}
}

func TestQueuedPacketsGoFirst(t *testing.T) {
	for size, writes := range map[int]int{1: 1, workBufferSize + 1: 2} {
		c, command := &scriptConn{}, bytes.Repeat([]byte("c"), size)
		l := New(c, 16)
		l.Queue([]byte("a"))
		l.Queue([]byte("b"))
		if err := l.Write(command); err != nil || c.out.String() != "ab"+string(command) || c.writes != writes || l.Written != uint64(size+2) {
			t.Errorf("%d bytes: %d in %d writes, %v", size, l.Written, c.writes, err)
		}
		c.out.Reset()
		l.Queue([]byte("d"))
		if _, err := l.Peek(0); !errors.Is(err, io.EOF) || c.out.String() != "d" {
			t.Errorf("before a read, %q went out: %v", &c.out, err)
		}
	}
}
