package ingress

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/pires/go-proxyproto"
)

// Headers of the PROXY protocol, versions 1 and 2.
const (
	originV1     = "PROXY "
	originV2     = "\r\n\r\n\x00\r\nQUIT\n"
	maxOriginV1  = 107 // bytes, by the specification
	originV2Size = 16  // of the fixed part; its last two bytes are the length of the rest
	maxOriginV2  = 4 << 10
)

var errUntrustedOrigin = errors.New("a PROXY header is valid only once, and only from --frame-proxy-protocol")

// origin is what a load balancer says about a connection. The zero value names no client.
type origin struct{ source, local netip.AddrPort }

// readOrigin takes a PROXY header from the socket. The header is optional, so hosts in the balancers' network can connect directly.
func (c *Conn) readOrigin(deadline time.Time) error {
	var size int
	var told origin
	err := c.peek(deadline, func(head []byte) (err error) {
		told, size, err = parseOrigin(head)
		return err
	})
	if err != nil {
		return err
	}
	c.origin = told
	_, err = io.ReadFull(c, make([]byte, size))
	return err
}

// parseOrigin returns the size 0 if head begins with no header, and errShort if it needs more bytes.
func parseOrigin(head []byte) (o origin, size int, err error) {
	switch {
	case agrees(head, originV2):
		if len(head) < originV2Size {
			return o, 0, errShort
		}
		if size = originV2Size + int(binary.BigEndian.Uint16(head[originV2Size-2:])); size > maxOriginV2 {
			return o, 0, fmt.Errorf("the PROXY header has %d bytes: want at most %d", size, maxOriginV2)
		}
	case agrees(head, originV1):
		if size = bytes.IndexByte(head[:min(len(head), maxOriginV1)], '\n') + 1; size == 0 && len(head) >= maxOriginV1 {
			return o, 0, errors.New("the PROXY header has no end")
		}
	default:
		return o, 0, nil
	}
	if size == 0 || len(head) < size {
		return o, 0, errShort
	}
	header, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(head[:size]), size))
	if err != nil {
		return o, 0, fmt.Errorf("read the PROXY header: %w", err)
	}
	if source, local, ok := header.TCPAddrs(); ok && !header.Command.IsLocal() { // a health check names no client
		o = origin{addrPort(source), addrPort(local)}
	}
	return o, size, nil
}

func addrPort(tcp net.Addr) netip.AddrPort {
	a := tcp.(*net.TCPAddr).AddrPort()
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// ProxyHeader names a client in version 1 or 2 of the PROXY protocol. local is the address that the client has dialled.
// If local is unknown or of another family, the header has the unspecified address. An unknown source gives a header without addresses.
func ProxyHeader(version int, source, local netip.AddrPort) ([]byte, error) {
	header := &proxyproto.Header{Version: byte(version), Command: proxyproto.LOCAL, TransportProtocol: proxyproto.UNSPEC}
	if from := source.Addr().Unmap(); from.IsValid() {
		to := local.Addr().Unmap()
		if from.Is4() && !to.Is4() {
			to = netip.IPv4Unspecified()
		} else if from.Is6() && !to.Is6() {
			to = netip.IPv6Unspecified()
		}
		header = proxyproto.HeaderProxyFromAddrs(byte(version),
			&net.TCPAddr{IP: from.AsSlice(), Port: int(source.Port())}, &net.TCPAddr{IP: to.AsSlice(), Port: int(local.Port())})
	}
	data, err := header.Format()
	if err != nil {
		return nil, fmt.Errorf("make the PROXY header: %w", err)
	}
	return data, nil
}
