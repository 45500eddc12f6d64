package serviceaddress

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

const (
	// Types of ICMPv6.
	solicitation  = 135
	advertisement = 136

	maxClaims = 4096 // in one round
)

// arpHeader begins each ARP packet about IPv4 on Ethernet.
const arpHeader = "\x00\x01\x08\x00\x06\x04"

type mac [6]byte

// claim is a machine's word that it has an address.
type claim struct {
	ip  netip.Addr
	mac mac
}

// neighbours speaks ARP or neighbour discovery itself, because the kernel does not look for an address that this host has.
type neighbours struct {
	fd   int
	link unix.SockaddrLinklayer
	own  claim
	turn int
}

func (n *neighbours) isOpen() bool { return n.own.ip.IsValid() }

// open returns the host's hardware addresses. It opens nothing unless the device has one of Ethernet.
func (n *neighbours) open(s seat) (map[mac]bool, error) {
	devices, err := net.Interfaces()
	devices = slices.DeleteFunc(devices, func(d net.Interface) bool { return len(d.HardwareAddr) != len(mac{}) })
	i := slices.IndexFunc(devices, func(d net.Interface) bool { return d.Name == s.device })
	if err != nil || i < 0 {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open a packet socket: %w", err)
	}
	protocol := uint16(unix.ETH_P_ARP)
	if s.own.Is6() {
		protocol, err = unix.ETH_P_IPV6, passOnlyICMPv6(fd)
	}
	protocol = binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, protocol))
	link := unix.SockaddrLinklayer{Protocol: protocol, Ifindex: devices[i].Index, Halen: uint8(len(mac{}))}
	if err := errors.Join(err, unix.Bind(fd, &link)); err != nil {
		return nil, errors.Join(fmt.Errorf("listen to the neighbours on %s: %w", s.device, err), unix.Close(fd))
	}
	*n = neighbours{fd: fd, link: link, own: claim{s.own, mac(devices[i].HardwareAddr)}}
	all := map[mac]bool{}
	for _, d := range devices {
		all[mac(d.HardwareAddr)] = true
	}
	return all, nil
}

func passOnlyICMPv6(fd int) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: 6}, // the next header
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.IPPROTO_ICMPV6, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 128},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
}

// ask sends a request for ip, and for one of the peers in turn, because switches limit the rate of ARP.
func (n *neighbours) ask(ip netip.Addr, peers []netip.Addr) error {
	targets := []netip.Addr{ip}
	if len(peers) > 0 {
		n.turn = (n.turn + 1) % len(peers)
		targets = []netip.Addr{peers[n.turn], ip}
	}
	for _, target := range targets {
		packet, to := n.own.request(target)
		copy(n.link.Addr[:], to[:])
		if err := unix.Sendto(n.fd, packet, 0, &n.link); err != nil {
			return fmt.Errorf("cannot ask who has %s: %w", target, err)
		}
	}
	return nil
}

// request returns the packet with which c asks who has target.
func (c claim) request(target netip.Addr) (packet []byte, to mac) {
	t := target.AsSlice()
	if target.Is4() {
		return slices.Concat([]byte(arpHeader), []byte{0, 1}, c.mac[:], c.ip.AsSlice(), to[:], t), mac{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
	}
	group := [16]byte{0xff, 2, 11: 1, 0xff, t[13], t[14], t[15]}
	addresses := slices.Concat(c.ip.AsSlice(), group[:])
	body := slices.Concat([]byte{solicitation, 7: 0}, t, []byte{1, 1}, c.mac[:])
	binary.BigEndian.PutUint16(body[2:], checksum(unix.IPPROTO_ICMPV6, addresses, body))
	header := []byte{0x60, 0, 0, 0, 0, byte(len(body)), unix.IPPROTO_ICMPV6, 255}
	return slices.Concat(header, addresses, body), mac{0x33, 0x33, 0xff, t[13], t[14], t[15]}
}

// claims returns those that have arrived.
func (n *neighbours) claims() (list []claim) {
	var packet [128]byte
	for range maxClaims {
		size, from, err := unix.Recvfrom(n.fd, packet[:], 0)
		sender, ok := from.(*unix.SockaddrLinklayer)
		if err != nil || !ok { // nothing more has come, or the link is down, which ask reports
			break
		}
		if c, ok := decodeClaim(packet[:size], mac(sender.Addr[:])); ok && sender.Pkttype != unix.PACKET_OTHERHOST {
			list = append(list, c)
		}
	}
	return list
}

func decodeClaim(packet []byte, sender mac) (_ claim, ok bool) {
	switch {
	case len(packet) >= 28 && string(packet[:6]) == arpHeader:
		return claim{netip.AddrFrom4([4]byte(packet[14:])), mac(packet[8:])}, true
	case len(packet) < 64 || packet[0]>>4 != 6:
	case packet[40] == solicitation:
		return claim{netip.AddrFrom16([16]byte(packet[8:])), sender}, true
	case packet[40] == advertisement:
		return claim{netip.AddrFrom16([16]byte(packet[48:])), sender}, true
	}
	return claim{}, false
}

func (n *neighbours) close() (err error) {
	if n.isOpen() {
		err = unix.Close(n.fd)
	}
	*n = neighbours{}
	return err
}
