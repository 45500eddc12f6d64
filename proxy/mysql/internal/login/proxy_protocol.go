package login

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"

	"github.com/pires/go-proxyproto"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Headers of the PROXY protocol, versions 1 and 2. A load balancer sends one before the client's
// first byte.
const (
	originV1     = "PROXY "
	originV2     = "\r\n\r\n\x00\r\nQUIT\n"
	maxOriginV1  = 107 // bytes, by the specification
	originV2Size = 16  // of the fixed part; its last two bytes are the length of the rest
	maxOriginV2  = 4 << 10
)

// isBalancer reports whether a peer may send a PROXY header.
func isBalancer(balancers []netip.Prefix, peer net.Addr) bool {
	tcp, ok := peer.(*net.TCPAddr)
	if !ok {
		return false
	}
	address := tcp.AddrPort().Addr().Unmap()
	for _, from := range balancers {
		if from.Contains(address) {
			return true
		}
	}
	return false
}

// readOrigin reads the client's address from a PROXY header. The header is optional, so clients in
// the balancers' network can connect directly.
func (h *Handshake) readOrigin() error {
	l := h.client
	if err := l.Fill(len(originV2)); err != nil {
		return fmt.Errorf("read handshake response: %w", err)
	}
	var size int
	switch seen := l.Unread(); {
	case bytes.HasPrefix(seen, []byte(originV2)):
		if err := l.Fill(originV2Size); err != nil {
			return fmt.Errorf("read PROXY header: %w", err)
		}
		size = originV2Size + int(binary.BigEndian.Uint16(l.Unread()[originV2Size-2:]))
		if size > maxOriginV2 {
			return fmt.Errorf("%w: PROXY header of %d bytes", packet.ErrMalformed, size)
		}
	case bytes.HasPrefix(seen, []byte(originV1)):
		for size = len(originV2); !bytes.HasSuffix(l.Unread()[:size], []byte("\r\n")); size++ {
			if size == maxOriginV1 {
				return fmt.Errorf("%w: PROXY header without an end", packet.ErrMalformed)
			}
			if err := l.Fill(size + 1); err != nil {
				return fmt.Errorf("read PROXY header: %w", err)
			}
		}
	default:
		return nil
	}
	if err := l.Fill(size); err != nil {
		return fmt.Errorf("read PROXY header: %w", err)
	}
	header, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(l.Unread()[:size])))
	if err != nil {
		return fmt.Errorf("PROXY header: %w", err)
	}
	if source, ok := header.SourceAddr.(*net.TCPAddr); ok && !header.Command.IsLocal() { // a health check names no client
		h.mu.Lock()
		h.client.Remote = source.String()
		h.mu.Unlock()
	}
	return l.Skip(size)
}
