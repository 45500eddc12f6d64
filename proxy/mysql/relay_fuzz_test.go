package mysql

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// scriptConn is a net.Conn that yields given bytes in pieces of random length and records what is written.
type scriptConn struct {
	net.Conn
	in   []byte
	rng  *rand.Rand
	most int // bytes of one read
	out  bytes.Buffer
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
	return c.out.Write(p)
}

func (c *scriptConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (c *scriptConn) Close() error                     { return nil }
func (c *scriptConn) SetReadDeadline(time.Time) error  { return nil }
func (c *scriptConn) SetWriteDeadline(time.Time) error { return nil }
func (c *scriptConn) SetDeadline(time.Time) error      { return nil }

// fuzzSession is a session whose client is nobody, for the relay alone.
func fuzzSession(answer []byte, caps uint32) (*session, *backend.Conn, *scriptConn) {
	rng := rand.New(rand.NewPCG(uint64(len(answer)), 1))
	out := &scriptConn{}
	s := newSession(&Server{cfg: Config{MaxStateBytes: 1000}.withDefaults()}, out)
	s.client.Link = link.New(out, 16)
	b := &backend.Conn{Link: link.Link{Net: &scriptConn{in: answer, rng: rng, most: 1 + len(answer)/3}}, Caps: caps}
	b.PassTo(&s.client.Link)
	return s, b, out
}

// FuzzRelay feeds the relay with answers: it must neither crash nor pass on anything but what came, in order.
func FuzzRelay(f *testing.F) {
	column := []byte("\x03def\x00\x00\x00\x01x\x00\x0c\x3f\x00\x01\x00\x00\x00\x08\x81\x00\x00\x00\x00")
	rows := func(deprecated bool) []byte {
		b := packet.AppendPacket(nil, 1, []byte{1})
		b = packet.AppendPacket(b, 2, column)
		end := []byte{packet.HeadEOF, 0, 0, 2, 0}
		if deprecated {
			end = []byte{packet.HeadEOF, 0, 0, 2, 0, 0, 0}
		} else {
			b = packet.AppendPacket(b, 3, end)
		}
		b = packet.AppendPacket(b, 4, []byte{1, '7'})
		return packet.AppendPacket(b, 5, end)
	}
	f.Add(rows(true), true)
	f.Add(rows(false), false)
	f.Add(packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit|packet.StatusMoreResults)), true)
	f.Add(packet.AppendPacket(nil, 1, packet.AppendERR(nil, &packet.Error{Code: 1, State: "HY000", Message: "m"})), true)
	f.Add(append(packet.AppendPacket(nil, 1, []byte{0, 1, 0, 0, 0, 1, 0, 1, 0, 0, 0, 0}), rows(true)...), true)
	f.Add(packet.AppendPacket(nil, 1, []byte("\xfbfile")), false)
	f.Add([]byte{0xff, 0xff, 0xff, 1, 0xfe, 1, 2}, true)
	f.Fuzz(func(t *testing.T, answer []byte, deprecated bool) {
		caps := uint32(0)
		if deprecated {
			caps = packet.CapDeprecateEOF
		}
		for i, kind := range []answerKind{answerResults, answerRows, answerOne, answerPrepared} {
			s, b, out := fuzzSession(bytes.Clone(answer), caps)
			s.client.Net.(*scriptConn).rng = rand.New(rand.NewPCG(1, 1))
			x := newExchange(&frontend.Command{Raw: []byte{}, Complete: true}, sqltext.InfoWrite, kind)
			x.preparing = &prepared.Stmt{}
			err := s.relay(b, x)
			if err == nil {
				err = b.Pass()
			}
			want := answer[:min(len(answer), out.out.Len())]
			if i < 3 && !bytes.Equal(out.out.Bytes(), want) {
				t.Errorf("reader %d passed on % x of % x (%v)", i, out.out.Bytes(), answer, err)
			}
			b.Drop()
		}
		s, b, _ := fuzzSession(bytes.Clone(answer), caps)
		b.PassTo(nil)
		if kind, row, err := b.ReadSingleRow(); err == nil {
			if set, err := state.Literal(kind.Code, row); err == nil && set == "" {
				t.Error("an empty literal")
			}
		}
		b.Drop()
		_ = s
	})
}
