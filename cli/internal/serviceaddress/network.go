package serviceaddress

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

const (
	// runDir has a directory for each address that zero's keepalived may have given to this host.
	runDir = "/run/zeroaddress"
	// answerTime allows for two requests of ARP or neighbour discovery.
	answerTime = 1200 * time.Millisecond
)

// ErrOutside means that no interface that could hold the address is in its network.
var ErrOutside = errors.New("the address is in none of the host's networks")

var (
	errNoKeepalived = errors.New("keepalived is missing: install that package with apt-get or dnf")
	errInUse        = errors.New("the address is in use")
)

// noBroadcastError names an interface that is in the address's network, but on which no address can move. It is an ErrOutside.
type noBroadcastError string

func (device noBroadcastError) Error() string {
	return "the interface " + string(device) + " has no broadcast, as in a VPN, so ARP or neighbour discovery cannot move the address"
}

func (noBroadcastError) Unwrap() error { return ErrOutside }

// seat is a host's place in the network of a service address.
type seat struct {
	device string
	own    netip.Addr
}

// locate prefers the first of these own addresses that fits.
func locate(ip netip.Addr, preferred ...netip.Addr) (seat, error) {
	devices, err := net.Interfaces()
	if err != nil {
		return seat{}, err
	}
	var seats []seat
	obstacle := ErrOutside
	for _, device := range devices {
		addresses, err := device.Addrs()
		if err != nil {
			return seat{}, err
		}
		for _, a := range addresses {
			switch subnet, err := netip.ParsePrefix(a.String()); {
			case err != nil, !isHostOf(subnet, ip):
			case device.Flags&net.FlagBroadcast == 0:
				obstacle = noBroadcastError(device.Name)
			default:
				seats = append(seats, seat{device.Name, subnet.Addr()})
			}
		}
	}
	if len(seats) == 0 {
		return seat{}, obstacle
	}
	return seats[max(0, slices.IndexFunc(seats, func(s seat) bool { return slices.Contains(preferred, s.own) }))], nil
}

// isHostOf leaves out a subnet's first and last address.
func isHostOf(subnet netip.Prefix, ip netip.Addr) bool {
	return subnet.Contains(ip.Prev()) && subnet.Contains(ip.Next())
}

func ipOf(a net.Addr) netip.Addr {
	var raw net.IP
	switch a := a.(type) {
	case *net.IPNet:
		raw = a.IP
	case *net.IPAddr:
		raw = a.IP
	case *net.TCPAddr:
		raw = a.IP
	}
	ip, _ := netip.AddrFromSlice(raw) // otherwise it equals no address
	return ip.Unmap()
}

func localIPs() (list []netip.Addr, _ error) {
	addresses, err := net.InterfaceAddrs()
	for _, a := range addresses {
		list = append(list, ipOf(a))
	}
	return list, err
}

func dirOf(ip netip.Addr) string { return filepath.Join(runDir, ip.String()) }

// HostAddresses is net.InterfaceAddrs without a service address.
func HostAddresses() ([]net.Addr, error) {
	addresses, err := net.InterfaceAddrs()
	return slices.DeleteFunc(addresses, func(a net.Addr) bool {
		_, err := os.Stat(dirOf(ipOf(a)))
		return err == nil
	}), err
}

func ipCommand(args ...string) ([]byte, error) { return command("ip", args...) }

func command(program string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%s %v: %w: %.200s", program, args, err, bytes.TrimSpace(out))
	}
	return out, nil
}

func (s seat) listen() (*net.IPConn, error) {
	network := "ip6:112"
	if s.own.Is4() {
		network = "ip4:112"
	}
	return net.ListenIP(network, &net.IPAddr{IP: s.own.AsSlice()})
}

// ask has the kernel look for the machine that has ip. Unlike a ping, that passes the machine's firewall.
func (s seat) ask(conn *net.IPConn, ip netip.Addr) error {
	if _, err := ipCommand("neighbour", "flush", "to", ip.String(), "dev", s.device); err != nil {
		return err
	}
	if err := send(conn, ip, greeting{}.encode(netip.IPv6Unspecified())); err != nil {
		return fmt.Errorf("cannot send VRRP packets (IP protocol 112): %w", err)
	}
	return nil
}

// unanswered returns nil if nobody has ip. Call it answerTime after ask.
func (s seat) unanswered(ip netip.Addr) error {
	local, err := localIPs()
	if err != nil {
		return err
	}
	if slices.Contains(local, ip) {
		return fmt.Errorf("%w on this host: choose a free one", errInUse)
	}
	entry, err := ipCommand("neighbour", "show", "to", ip.String(), "dev", s.device, "nud", "reachable", "nud", "stale", "nud", "delay")
	if len(entry) > 0 {
		return fmt.Errorf("%w (%s): choose a free one, or let VRRP (IP protocol 112) pass if a host of the fleet has it", errInUse, bytes.TrimSpace(entry))
	}
	return err
}

func send(conn *net.IPConn, to netip.Addr, packet []byte) error {
	if err := conn.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
		return err
	}
	_, err := conn.WriteToIP(packet, &net.IPAddr{IP: to.AsSlice()})
	return err
}

// routerID is the same on all hosts. Sites mostly choose low ids.
func routerID(ip netip.Addr) uint32 { return 128 + crc32.ChecksumIEEE(ip.AsSlice())%127 }

// checkRouterID refuses an address whose router id the site's own keepalived uses, because each would log the other's packets as bad.
func checkRouterID(ip netip.Addr) error {
	same := regexp.MustCompile(fmt.Sprintf(`(?m)^[^#!\n]*virtual_router_id\s+%d\b`, routerID(ip)))
	for _, pattern := range []string{"/etc/keepalived/*.conf", "/etc/keepalived/*/*.conf"} {
		files, _ := filepath.Glob(pattern) // the pattern is valid
		for _, file := range files {
			if text, err := os.ReadFile(file); err == nil && same.Match(text) {
				return fmt.Errorf("the address would get the virtual_router_id %d, which %s uses: choose another address", routerID(ip), file)
			}
		}
	}
	return nil
}

func findKeepalived() (string, error) {
	for _, name := range []string{"keepalived", "/usr/sbin/keepalived"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errNoKeepalived
}

// CheckHost returns nil if this host is in the network of ip, and has keepalived.
func CheckHost(ip netip.Addr) error {
	if _, err := locate(ip); err != nil {
		return err
	}
	_, err := findKeepalived()
	return err
}
