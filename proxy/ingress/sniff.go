package ingress

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wire"
)

// ServiceALPN marks a TLS connection that carries op 1.
const ServiceALPN = "zero-service"

const (
	// maxHead bounds a ClientHello or the first line of an HTTP request, in bytes.
	maxHead = 32 << 10

	tunnelALPN   = "zero-tunnel"
	tlsHandshake = 0x16
	http2Preface = "PRI * HTTP/2.0\r\n" // its first line
)

var (
	errShort   = errors.New("the first message is incomplete")
	errUnknown = errors.New("the protocol is not served here")

	heads = sync.Pool{New: func() any { return new([maxHead]byte) }}
)

// sniff sets the handshake's deadline, and waits until the first bytes choose a handler.
// The kernel's wait counts only against a connection that stays silent, because a distant client also arrives without bytes.
func (s *Server) sniff(c *Conn) (h Handler, err error) {
	deadline, waited := time.Now().Add(s.cfg.HandshakeTimeout), time.Duration(0)
	if c.silent {
		waited = min(relay.Silence, s.cfg.HandshakeTimeout/2)
	}
	_ = c.SetDeadline(deadline.Add(-waited)) // fails only on a closed connection
	if len(s.cfg.Balancers) > 0 && relay.Within(s.cfg.Balancers, c.Source().Addr()) {
		if err := c.readOrigin(deadline); err != nil {
			return nil, err
		}
	}
	err = c.peek(deadline, func(head []byte) (err error) {
		c.Arrived = len(head)
		copy(c.Head[:], head)
		h, c.Host, err = s.cfg.choose(head)
		return err
	})
	if err == nil && h == nil {
		err = errUnknown
	}
	return h, err
}

// peek shows judge the unread bytes whenever more have arrived, until its result is not errShort. It holds no buffer while it waits.
func (c *Conn) peek(deadline time.Time, judge func(head []byte) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	if failed := raw.Read(func(fd uintptr) bool {
		head := heads.Get().(*[maxHead]byte)
		defer heads.Put(head)
		for ended := false; ; ended = true {
			var n int
			if n, _, err = unix.Recvfrom(int(fd), head[:], unix.MSG_PEEK); err == unix.EAGAIN {
				return false
			} else if n <= 0 {
				err = io.EOF
				return true
			}
			if c.silent {
				_ = c.SetDeadline(deadline)
			}
			if err = judge(head[:n]); err != errShort || n == maxHead || ended {
				return true
			}
			if !hungUp(fd) { // otherwise the rest may have come just before the FIN
				return false
			}
		}
	}); failed != nil {
		return failed
	}
	return err
}

// hungUp reports whether the peer has stopped sending. Unread bytes hide that from a peek.
func hungUp(fd uintptr) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
	return err == nil && n > 0
}

// choose returns the handler for the first bytes, or errShort if it needs more. head is not empty.
func (cfg *Config) choose(head []byte) (h Handler, host string, err error) {
	switch {
	case agrees(head, cfg.PlainMagic):
		if len(head) < len(cfg.PlainMagic) {
			return nil, "", errShort
		}
		return cfg.Plain, "", nil
	case agrees(head, wire.Fixed):
		if len(head) < wire.HeaderSize {
			return nil, "", errShort
		}
		switch frame, err := wire.ParseHeader(head); {
		case err != nil:
			return nil, "", err
		case frame.Op == wire.OpTraffic:
			return cfg.Traffic, "", nil
		case frame.Op == wire.OpAgent:
			return cfg.Sections, "", nil
		}
	case head[0] == tlsHandshake:
		hello, err := clientHello(head)
		if err != nil {
			return nil, "", err
		}
		if slices.Contains(hello.SupportedProtos, tunnelALPN) {
			return cfg.Tunnel, "", nil
		}
		if slices.Contains(hello.SupportedProtos, ServiceALPN) {
			return cfg.SecureTraffic, "", nil
		}
		return cfg.TLS, hostName(hello.ServerName), nil
	case bytes.HasPrefix(head, []byte(originV1)), len(head) > 4 && agrees(head, originV2):
		return nil, "", errUntrustedOrigin
	case bytes.HasPrefix(head, []byte(http2Preface)):
		return cfg.HTTP, "", nil
	case 'A' <= head[0] && head[0] <= 'Z':
		host, err := requestHost(head)
		return cfg.HTTP, hostName(host), err
	}
	return nil, "", errUnknown
}

// agrees reports whether head begins with magic, or may do so later.
func agrees(head []byte, magic string) bool {
	n := min(len(head), len(magic))
	return n > 0 && string(head[:n]) == magic[:n]
}

func hostName(host string) string {
	return strings.ToLower(strings.TrimSuffix((&url.URL{Host: host}).Hostname(), "."))
}

// requestHost returns no host for a malformed or long head. The HTTP handler answers such a request,
// because a load balancer takes a reset for a dead node.
func requestHost(head []byte) (string, error) {
	line, _, whole := bytes.Cut(head, []byte("\n"))
	if whole && !bytes.Contains(line, []byte(" HTTP/1.")) {
		return "", errUnknown
	}
	long := whole && len(head) == maxHead
	if !long && !bytes.Contains(head, []byte("\n\r\n")) && !bytes.Contains(head, []byte("\n\n")) {
		return "", errShort
	}
	request, err := http.ReadRequest(bufio.NewReaderSize(bytes.NewReader(head), 512))
	if err != nil {
		return "", nil
	}
	return request.Host, nil
}

// clientHello lets crypto/tls parse the message, which may span records. The handshake stops before any cryptography.
func clientHello(head []byte) (hello *tls.ClientHelloInfo, err error) {
	err = tls.Server(&replay{rest: head}, &tls.Config{GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		hello = h
		return nil, io.EOF
	}}).Handshake()
	switch {
	case hello != nil:
		return hello, nil
	case errors.Is(err, errShort):
		return nil, errShort
	}
	return nil, fmt.Errorf("read ClientHello: %w", err)
}

// replay is a connection that reads from memory and discards what is written.
type replay struct {
	net.Conn
	rest []byte
}

func (r *replay) Write(b []byte) (int, error) { return len(b), nil }

func (r *replay) Read(b []byte) (int, error) {
	if len(r.rest) == 0 {
		return 0, errShort
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
