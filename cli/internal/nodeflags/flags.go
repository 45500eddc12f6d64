package nodeflags

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/proxy/node"
)

// Visitors are the flags that say how people without a tunnel client reach a target through the node.
type Visitors struct {
	ports, connectFrom, proxyProtocol []string

	// Validate sets these.
	host             string
	ranges           []node.PortRange
	users, balancers []netip.Prefix
}

// Flags returns the rows for a program's table.
func (v *Visitors) Flags() []settings.Flag {
	v.connectFrom = []string{"0.0.0.0/0", "::/0"}
	return []settings.Flag{
		{Name: "transfer-ports", Value: &v.ports, Arg: "port,low-high,…", Usage: "ports that tcp and udp port forwards may open on this node, at the host of the first --frame-listen (default: none)"},
		{Name: "connect-from", Value: &v.connectFrom, Arg: "network,…", Usage: "sources that may reach a target with zeroctl tunnel connect and its auth code, or none"},
		{Name: "frame-proxy-protocol", Value: &v.proxyProtocol, Arg: "network,…", Usage: "networks of load balancers that send the client's address to --frame-listen (PROXY protocol 1 or 2)"},
	}
}

// Validate parses the flags. listen is the value of --frame-listen.
func (v *Visitors) Validate(listen []string) (err error) {
	if len(listen) > 0 {
		v.host, _, _ = net.SplitHostPort(listen[0]) // CheckAddresses reports a bad address
	} else if len(v.ports) > 0 {
		return errors.New("--transfer-ports has no effect without --frame-listen")
	} else if len(v.proxyProtocol) > 0 {
		return errors.New("--frame-proxy-protocol has no effect without --frame-listen")
	}
	if v.balancers, err = mysql.ParseNetworks(v.proxyProtocol); err != nil {
		return fmt.Errorf("--frame-proxy-protocol: %w", err)
	}
	v.ranges, v.users = nil, nil
	for _, text := range v.ports {
		low, high, isRange := strings.Cut(text, "-")
		if !isRange {
			high = low
		}
		ports := node.PortRange{Low: port(low), High: port(high)}
		if ports.Low == 0 || ports.High < ports.Low {
			return fmt.Errorf("--transfer-ports: %q: want a port from 1 to 65535, or a range such as 2200-2299", text)
		}
		v.ranges = append(v.ranges, ports)
	}
	if !slices.Equal(v.connectFrom, []string{"none"}) {
		if v.users, err = mysql.ParseNetworks(v.connectFrom); err != nil {
			return fmt.Errorf("--connect-from: %w", err)
		}
	}
	return nil
}

// Config returns the parsed flags.
func (v *Visitors) Config() *node.Visitors {
	return &node.Visitors{Host: v.host, Ports: v.ranges, ConnectFrom: v.users}
}

// Balancers returns the peers that may send a PROXY header to the frame port.
func (v *Visitors) Balancers() []netip.Prefix { return v.balancers }

// port returns 0 for text that is no port.
func port(text string) uint16 {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(n)
}

// CheckAddresses checks --frame-listen and --frame-advertise.
func CheckAddresses(listen []string, advertise string) error {
	wildcard := func(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
	for i, address := range listen {
		host, port, err := net.SplitHostPort(address)
		if err != nil || port == "" {
			return fmt.Errorf("--frame-listen: %q: want host:port", address)
		}
		if i == 0 && advertise == "" && wildcard(host) {
			return fmt.Errorf("--frame-advertise is needed: tunnel clients and other nodes cannot connect to %q", address)
		}
	}
	host, number, _ := net.SplitHostPort(advertise) // both are empty after an error
	if advertise != "" && (port(number) == 0 || wildcard(host)) {
		return fmt.Errorf("--frame-advertise: %q: want a host:port that others can connect to", advertise)
	}
	return nil
}
