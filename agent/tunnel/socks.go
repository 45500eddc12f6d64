package tunnel

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/transport/stream"
)

const socksTimeout = 5 * time.Second

// Numbers of SOCKS5 (RFC 1928).
const (
	socksVersion  = 5
	socksNoAuth   = 0
	socksNoMethod = 0xff
	socksConnect  = 1

	socksIPv4 = 1
	socksName = 3
	socksIPv6 = 4

	socksSucceeded          = 0
	socksFailed             = 1
	socksForbidden          = 2
	socksNetworkUnreachable = 3
	socksHostUnreachable    = 4
	socksRefused            = 5
	socksBadCommand         = 7
	socksBadAddress         = 8
)

var errSOCKS = errors.New("want a SOCKS5 CONNECT without authentication")

// openSOCKS is the opener of a transfer whose visitors name their targets. The target's client resolves names.
func (l *listener) openSOCKS(conn *net.TCPConn) (s *stream.Stream, err error) {
	defer context.AfterFunc(l.ctx, func() { conn.Close() })()
	conn.SetDeadline(time.Now().Add(socksTimeout))
	destination, err := readSOCKS(conn)
	if err == nil {
		s, _, err = l.open(openOf(conn, destination), nil)
		conn.SetDeadline(time.Now().Add(socksTimeout))
		err = errors.Join(err, replySOCKS(conn, socksCode(err)), conn.SetDeadline(time.Time{}))
	}
	if err != nil {
		conn.Close()
		if s != nil {
			s.Fail(err)
		}
	}
	return s, err
}

// socksReader reads exact lengths, so that data after the request stays in the socket. It yields zeros after an error.
type socksReader struct {
	from io.Reader
	err  error
}

func (r *socksReader) read(n byte) []byte {
	b := make([]byte, n)
	if r.err == nil {
		_, r.err = io.ReadFull(r.from, b)
	}
	return b
}

func (r *socksReader) counted() []byte { return r.read(r.read(1)[0]) }

// readSOCKS returns the host:port of a request. It answers a request that it refuses.
func readSOCKS(conn io.ReadWriter) (string, error) {
	r := socksReader{from: conn}
	if r.read(1)[0] != socksVersion || !slices.Contains(r.counted(), socksNoAuth) || r.err != nil {
		_, err := conn.Write([]byte{socksVersion, socksNoMethod})
		return "", errors.Join(errSOCKS, r.err, err)
	}
	_, r.err = conn.Write([]byte{socksVersion, socksNoAuth})
	head := r.read(4) // version, command, reserved, type of the address
	var host string
	switch head[3] {
	case socksIPv4:
		host = net.IP(r.read(net.IPv4len)).String()
	case socksIPv6:
		host = net.IP(r.read(net.IPv6len)).String()
	case socksName:
		host = string(r.counted())
	default:
		return "", errors.Join(errSOCKS, r.err, replySOCKS(conn, socksBadAddress))
	}
	port := binary.BigEndian.Uint16(r.read(2))
	switch {
	case r.err != nil:
		return "", fmt.Errorf("read a SOCKS5 request: %w", r.err)
	case head[0] != socksVersion || head[1] != socksConnect:
		return "", errors.Join(errSOCKS, replySOCKS(conn, socksBadCommand))
	case net.ParseIP(host) == nil && !hostName.MatchString(canonical(host)):
		return "", errors.Join(errSOCKS, replySOCKS(conn, socksBadAddress))
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port))), nil
}

func replySOCKS(w io.Writer, code byte) error {
	_, err := w.Write([]byte{socksVersion, code, 0, socksIPv4, 0, 0, 0, 0, 0, 0})
	return err
}

func socksCode(err error) byte {
	switch refusal, refused := errors.AsType[*stream.Refusal](err); {
	case err == nil:
		return socksSucceeded
	case !refused || refusal.Code == stream.Failed:
		return socksFailed
	case refusal.Code == stream.Forbidden:
		return socksForbidden
	case portClosed(refusal):
		return socksRefused
	case refusal.Code == stream.Unreachable:
		return socksHostUnreachable
	}
	return socksNetworkUnreachable
}
