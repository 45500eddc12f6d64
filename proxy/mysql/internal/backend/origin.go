package backend

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// CodeHostRefused is ER_HOST_NOT_PRIVILEGED, with which MariaDB also refuses a PROXY header.
const CodeHostRefused = 1130

// ErrHeaderRefused is the refusal of a server that takes no PROXY header from this host.
var ErrHeaderRefused = packet.Errorf(CodeHostRefused, packet.StateGeneral,
	"Proxy header is not accepted by the server: add this proxy's address to its proxy_protocol_networks, or with client_address: auto run `zeroctl setup` on that server's host")

// originHeader returns the PROXY header, version 2, that precedes the login's first packet. It is nil if the login names no origin.
func originHeader(nc net.Conn, g packet.Greeting, p Login) ([]byte, error) {
	from := p.Origin
	if own := addressOf(nc.LocalAddr()); from.IsValid() && own.IsValid() {
		from = netip.AddrPortFrom(from.Addr(), own.Port()) // by this port the agent finds the sessions of a lost proxy
	}
	if p.OwnOrigin {
		from = addressOf(nc.LocalAddr())
	}
	if !from.IsValid() {
		return nil, nil
	}
	if !IsMariaDB(g) {
		return nil, fmt.Errorf("%w: server %s is not MariaDB, and takes no PROXY header (client_address)", ErrUnsupported, g.Version)
	}
	to, family, none := addressOf(nc.RemoteAddr()), byte(0x11), netip.IPv4Unspecified()
	if !from.Addr().Is4() {
		family, none = 0x21, netip.IPv6Unspecified()
	}
	if to.Addr().BitLen() != from.Addr().BitLen() { // a header has one family, and the server ignores the destination
		to = netip.AddrPortFrom(none, to.Port())
	}
	h := append([]byte("\r\n\r\n\x00\r\nQUIT\n\x21"), family, 0, byte(from.Addr().BitLen()/4+4))
	h = append(append(h, from.Addr().AsSlice()...), to.Addr().AsSlice()...)
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(h, from.Port()), to.Port()), nil
}

func addressOf(a net.Addr) netip.AddrPort {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(tcp.AddrPort().Addr().Unmap(), tcp.AddrPort().Port())
}

// explainHeader replaces the error of a server that has refused the header. Where TLS was to begin, that error arrives as a bad record.
func explainHeader(l *link.Link, p Login, err error) error {
	if err == nil || !p.OwnOrigin && !p.Origin.IsValid() {
		return err
	}
	if refusesHeader(err) || refusesHeader(errorBeforeReset(l, err)) {
		return ErrHeaderRefused
	}
	if e, ok := errors.AsType[tls.RecordHeaderError](err); ok && e.RecordHeader[packet.HeaderSize] == packet.HeadERR {
		return ErrHeaderRefused
	}
	return err
}

func refusesHeader(err error) bool {
	e, ok := errors.AsType[*packet.Error](err)
	return ok && e.Code == CodeHostRefused && strings.HasPrefix(e.Message, "Proxy header")
}

// errorBeforeReset returns the unread error packet of a server whose reset has broken a write, or else err. A slow host sends
// its first TLS message only after that reset.
func errorBeforeReset(l *link.Link, err error) error {
	if !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	payload, _, unread := l.ReadPayload(packet.MaxLoginPacket)
	if unread != nil {
		return err
	}
	said, malformed := packet.ParseERR(payload)
	if malformed != nil {
		return err
	}
	return said
}
