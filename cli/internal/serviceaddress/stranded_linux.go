package serviceaddress

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// promptFor allows for lost packets, and for clients that learn late where the address is.
	promptFor   = 4 * time.Second
	maxStranded = 1 << 16
)

// connection has the two ends of a TCP connection at the service address.
type connection struct{ server, client netip.AddrPort }

// stranded has the connections whose end this host may be unable to send, and for how long each has been prompted.
type stranded map[connection]time.Duration

// note adds the connections that the kernel has at ip, including those whose FIN has not arrived.
func (s stranded) note(ip netip.Addr) error {
	found, err := connections("exclude", "time-wait", "exclude", "fin-wait-2", "src", hostFilter(ip))
	for _, c := range found[:min(len(found), maxStranded-len(s))] {
		s[c] = 0
	}
	return err
}

// hostFilter spells an address without a port for ss(8).
func hostFilter(ip netip.Addr) string {
	if ip.Is6() {
		return "[" + ip.String() + "]"
	}
	return ip.String()
}

// connections lists those that match a filter of ss(8).
func connections(filter ...string) (found []connection, _ error) {
	out, err := command("ss", append([]string{"-Htn", "state", "connected"}, filter...)...)
	for line := range strings.Lines(string(out)) {
		var ends []netip.AddrPort
		for word := range strings.FieldsSeq(line) {
			if end, err := netip.ParseAddrPort(word); err == nil {
				ends = append(ends, netip.AddrPortFrom(end.Addr().Unmap(), end.Port()))
			}
		}
		if len(ends) == 2 {
			found = append(found, connection{ends[0], ends[1]})
		}
	}
	return found, err
}

// prompt sends each client an ACK outside its window. The client's kernel answers to the address, and a holder that
// does not know the connection resets it. A connection that still works takes no harm.
func (s stranded) prompt(ip netip.Addr) error {
	if len(s) == 0 {
		return nil
	}
	family := syscall.AF_INET6
	if ip.Is4() {
		family = syscall.AF_INET
	}
	fd, err := syscall.Socket(family, syscall.SOCK_RAW|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, syscall.IPPROTO_RAW)
	if err != nil {
		clear(s)
		return fmt.Errorf("open a raw socket: %w", err)
	}
	defer syscall.Close(fd)
	end := time.Now().Add(tick / 2) // the greetings must go on
	for c, prompted := range s {
		var to syscall.Sockaddr = &syscall.SockaddrInet6{Addr: c.client.Addr().As16()}
		if ip.Is4() {
			to = &syscall.SockaddrInet4{Addr: c.client.Addr().As4()}
		}
		_ = syscall.Sendto(fd, c.ack(uint32(prompted/tick)), 0, to) // the next round repeats it
		s[c] += tick
		if s[c] >= promptFor {
			delete(s, c)
		}
		if time.Now().After(end) {
			break
		}
	}
	return nil
}

// ack returns an IP packet. In one of four turns both of its numbers lie in the past, which a stateful firewall is likelier to pass.
func (c connection) ack(turn uint32) []byte {
	const size, hops, flagACK = 20, 64, 0x10
	be := binary.BigEndian
	tcp := make([]byte, size)
	be.PutUint16(tcp[0:], c.server.Port())
	be.PutUint16(tcp[2:], c.client.Port())
	be.PutUint32(tcp[4:], turn%2<<31)
	be.PutUint32(tcp[8:], turn/2<<31)
	tcp[12], tcp[13] = size/4<<4, flagACK
	be.PutUint16(tcp[14:], 1024) // the window
	addresses := slices.Concat(c.server.Addr().AsSlice(), c.client.Addr().AsSlice())
	be.PutUint16(tcp[16:], checksum(syscall.IPPROTO_TCP, addresses, tcp))
	header := []byte{0x60, 0, 0, 0, 0, size, syscall.IPPROTO_TCP, hops}
	if c.server.Addr().Is4() { // the kernel fills in the length and the checksum
		header = []byte{0x45, 0, 0, 0, 0, 0, 0, 0, hops, syscall.IPPROTO_TCP, 0, 0}
	}
	return slices.Concat(header, addresses, tcp)
}

// checksum is that of TCP and ICMPv6, for a body of an even length.
func checksum(protocol int, addresses, body []byte) uint16 {
	sum := uint32(protocol + len(body))
	for word := range slices.Chunk(slices.Concat(addresses, body), 2) {
		sum += uint32(binary.BigEndian.Uint16(word))
		sum = sum&0xffff + sum>>16
	}
	return ^uint16(sum)
}
