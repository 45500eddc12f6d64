package tunnel

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

func TestListenWaitsForItsPortAndEndsLive(t *testing.T) {
	r := newRig(t)
	complained := r.watchLog("address already in use")
	r.online()
	busy := must(net.Listen("tcp", "127.0.0.2:0"))
	r.push(protocol.Listen{Transfer: "tcp" + r.echo, Type: "tcp", Address: busy.Addr().String()})
	complained()
	busy.Close()
	conn := r.dial("tcp", r.await(Listening).Address)
	r.exchange(conn, "x", "x")
	r.push()
	r.await(Closed)
	if _, err := io.ReadAll(conn); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the stream of a deleted transfer ended with %v", err)
	}
}

func TestTargetRefuses(t *testing.T) {
	r := newRig(t)
	r.online()
	private := serveTCP(t.Context(), func(*net.TCPConn) { t.Error("a forbidden target was dialled") })
	for open, want := range map[protocol.Open]stream.Code{
		{Epoch: testEpoch - 1, Network: "tcp", Address: r.echo}: stream.Moved,
		{Epoch: testEpoch, Network: "tcp", Address: private}:    stream.Forbidden,
		{Epoch: testEpoch, Network: "unix", Address: r.echo}:    stream.Forbidden,
	} {
		_, err := r.a.targets.Open(t.Context(), open.Encode(), nil)
		if refusal, ok := errors.AsType[*stream.Refusal](err); !ok || refusal.Code != want {
			t.Errorf("%+v: %v", open, err)
		}
	}
}

func TestSOCKS(t *testing.T) {
	r := newRig(t)
	const closed = "127.0.0.9:1" // below the ports that a test can get
	r.opts.Allow = append(r.opts.Allow, closed)
	r.online()
	address := r.listen("socks5", "")
	port := func(address string) string {
		p := netip.MustParseAddrPort(address).Port()
		return string([]byte{byte(p >> 8), byte(p)})
	}
	const bound = "\x00\x01\x00\x00\x00\x00\x00\x00"
	for request, reply := range map[string]string{
		"\x01\x00\x01\x7f\x00\x00\x01" + port(r.echo) + "early": "\x00" + bound + "early",
		"\x01\x00\x03\x09localhost" + port(r.echo) + "early":    "\x00" + bound + "early",
		"\x01\x00\x01\x7f\x00\x00\x01" + port(r.b.Address):      "\x02" + bound,
		"\x01\x00\x01\x7f\x00\x00\x09" + port(closed):           "\x05" + bound,
		"\x02\x00\x01\x7f\x00\x00\x01" + port(r.echo):           "\x07" + bound,
		"\x01\x00\x03\x00" + port(r.echo):                       "\x08" + bound,
	} {
		r.exchange(r.dial("tcp", address), "\x05\x02\x02\x00\x05"+request, "\x05\x00\x05"+reply)
	}
	r.exchange(r.dial("tcp", address), "\x05\x01\x02", "\x05\xff")
}

func FuzzSOCKS(f *testing.F) {
	f.Add([]byte("\x05\x01\x00\x05\x01\x00\x03\x03db1\x00\x16"))
	f.Add([]byte("\x05\x01\x00\x05\x01\x00\x040123456789abcdef\x00\x16"))
	f.Fuzz(func(t *testing.T, input []byte) {
		destination, err := readSOCKS(struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(input), io.Discard})
		if host, _, _ := net.SplitHostPort(destination); err == nil && host == "" {
			t.Errorf("%q became %q", input, destination)
		}
	})
}

func TestUDPRepliesReachTheirVisitors(t *testing.T) {
	r := newRig(t)
	target := must(net.ListenPacket("udp", "127.0.0.1:0"))
	defer target.Close()
	go func() {
		b := make([]byte, 1<<16)
		for n, from, err := target.ReadFrom(b); err == nil; n, from, err = target.ReadFrom(b) {
			target.WriteTo(b[:n], from)
		}
	}()
	r.opts.Allow = []string{target.LocalAddr().String()}
	r.online()
	address := r.listen("udp", r.opts.Allow[0])
	visitors, got := []net.Conn{r.dial("udp", address), r.dial("udp", address)}, make([]byte, 1<<16)
	for _, size := range []int{0, 1, 1400, 65507} {
		for i, conn := range visitors {
			conn.Write(bytes.Repeat([]byte{byte(i)}, size))
		}
		for i, conn := range visitors {
			if n, err := conn.Read(got); err != nil || !bytes.Equal(got[:n], bytes.Repeat([]byte{byte(i)}, size)) {
				t.Fatalf("visitor %d sent %d bytes and got %d: %v", i, size, n, err)
			}
		}
	}
}
