package fleet

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fault/enter"
	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// The ports on a host of its own. One host can carry one process of each kind.
const (
	KeeperPort     = 7001
	KeeperHTTPPort = 7101
	ProxyHTTPPort  = 7201
	AgentHTTPPort  = 7301
	PeerPort       = 7302
	ServerPort     = 3306
	ProxyPort      = 4306
	FramePort      = 4885
)

// ErrNotIsolated refuses hosts to a program that has not called Isolate, or has no root.
var ErrNotIsolated = errors.New("hosts of their own need tier A: run as root, and call fleet.Isolate first")

// Host is where a process runs. The zero value is loopback.
type Host struct {
	ip, netNS string
}

// HostOn returns a node of a network, or fault.Driver.
func HostOn(network fault.Net, node int) Host {
	h := Host{ip: network.Addr(node).String()}
	if node != fault.Driver {
		h.netNS = network.Namespace(node)
	}
	return h
}

// IP is the host's address.
func (h Host) IP() string {
	if h.ip == "" {
		return testkit.Loopback
	}
	return h.ip
}

// Addr is the host's address with a port.
func (h Host) Addr(port int) string { return net.JoinHostPort(h.IP(), strconv.Itoa(port)) }

// Namespace is the path of the host's network namespace. Empty: this program's.
func (h Host) Namespace() string { return h.netNS }

// Host returns host i of Options.Hosts. In a fleet without hosts, every host is loopback.
func (f *Fleet) Host(i int) Host {
	if f.net == nil {
		return Host{}
	}
	return HostOn(f.net, f.opts.FirstHost+i)
}

// Net is the breakable network between the hosts. It is nil on loopback.
func (f *Fleet) Net() fault.Net { return f.net }

// Listen returns the address for a listener. A host of its own has the usual port free. On loopback the fleet claims a port.
func (f *Fleet) Listen(h Host, usual int) (string, error) {
	if h.ip != "" {
		return h.Addr(usual), nil
	}
	ports, err := f.FreePorts(1)
	if err != nil {
		return "", err
	}
	return h.Addr(ports[0]), nil
}

// tier is the result of Isolate.
var tier fault.Tier

// Isolate moves the program into network and mount namespaces of its own, so its hosts meet no other program's.
// Call it first in TestMain: it may restart the program, as enter.Enter does.
func Isolate() (fault.Tier, error) {
	want, err := enter.Wanted()
	if err == nil {
		tier, err = enter.Enter(want)
	}
	return tier, err
}

// subnets are the third bytes of this program's networks.
var subnets struct {
	sync.Mutex
	last  byte
	inUse [256]bool
}

// claimSubnet goes round, so the kernel has long removed a network's links when its number returns.
func claimSubnet() (subnet byte, release func(), err error) {
	subnets.Lock()
	defer subnets.Unlock()
	for range subnets.inUse {
		subnets.last++
		if subnet := subnets.last; !subnets.inUse[subnet] {
			subnets.inUse[subnet] = true
			return subnet, func() {
				subnets.Lock()
				defer subnets.Unlock()
				subnets.inUse[subnet] = false
			}, nil
		}
	}
	return 0, nil, errors.New("all subnets are in use")
}

// connect makes the hosts and their network, which Close removes after the last process.
func (f *Fleet) connect() error {
	if tier < fault.TierA {
		return ErrNotIsolated
	}
	subnet, release, err := claimSubnet()
	if err != nil {
		return err
	}
	var network fault.Net
	if cfg := (netns.Config{Nodes: f.opts.Hosts, Subnet: subnet}); f.opts.Shaped {
		network, err = netns.NewSwitch(cfg)
	} else {
		network, err = netns.NewBridge(cfg)
	}
	if err != nil {
		release()
		return fmt.Errorf("connect %d hosts: %w", f.opts.Hosts, err)
	}
	f.net = network
	f.onClose(func() error {
		defer release()
		return network.Close()
	})
	return nil
}
