package mysql

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
)

// lateHello is the connection of a slow host: after a PROXY header, it writes again only when the server has reset it.
type lateHello struct {
	net.Conn
	raw       syscall.RawConn
	hasHeader bool
}

func (c *lateHello) Write(p []byte) (int, error) {
	if c.hasHeader {
		var polled error
		err := c.raw.Control(func(fd uintptr) {
			for polled = unix.EINTR; errors.Is(polled, unix.EINTR); {
				_, polled = unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, int(time.Minute.Milliseconds())) // ends with POLLHUP
			}
		})
		if err = errors.Join(err, polled); err != nil {
			return 0, err
		}
	}
	c.hasHeader = bytes.HasPrefix(p, []byte("\r\n\r\n\x00\r\nQUIT\n"))
	return c.Conn.Write(p)
}

func dialLate(ctx context.Context, network, address string) (net.Conn, error) {
	nc, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	raw, err := nc.(*net.TCPConn).SyscallConn()
	return &lateHello{Conn: nc, raw: raw}, err
}

func TestHeaderIsRefusedBeforeTLSBegins(t *testing.T) {
	a, _ := servers(t)
	d := Dialer{ClientAddress: true, TLS: &tls.Config{RootCAs: serverCA}, Timeout: time.Minute, Dial: dialLate}
	if err := d.Probe(t.Context(), a.addr, testUser, testPassword); !errors.Is(err, backend.ErrHeaderRefused) {
		t.Errorf("the probe says %v", err)
	}

	login := accountOf(User{Name: testUser, Password: testPassword})
	login.TLS, login.Origin, login.OriginOptional = d.TLS, netip.MustParseAddrPort("127.0.0.2:4000"), true
	nc, res, err := d.dial(t.Context(), a.addr, login)
	if err != nil {
		t.Fatalf("a login with client_address: auto: %v", err)
	}
	defer nc.Close()
	if !res.OriginRefused {
		t.Error("the login does not report that it went without the client's address")
	}
}
