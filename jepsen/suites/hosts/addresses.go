package hosts

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
)

// Spare returns an address of the lab's network that no host begins with. n is below 100.
func (l *Lab) Spare(n int) string {
	ip := netip.MustParseAddr(l.Addr(l.names[0])).As4()
	ip[3] = byte(100 + n)
	return netip.AddrFrom4(ip).String()
}

// Readdress replaces a running host's IP address, also for its later boots. Its name stays in every /etc/hosts as it was, and
// Cut and Shape no longer affect it.
func (l *Lab) Readdress(ctx context.Context, name, ip string) error {
	defer l.moved.Store(name, ip)
	return l.inNetwork(ctx, name, fmt.Sprintf("ip addr del %s/24 dev eth0; ip addr add %s/24 dev eth0", l.Addr(name), ip))
}

// inNetwork runs a script in a host's network namespace, with the tools of the lab's own machine.
func (l *Lab) inNetwork(ctx context.Context, name, script string) error {
	h, err := l.host(name)
	if err != nil {
		return err
	}
	if said, err := exec.CommandContext(ctx, "nsenter", "--net="+h.netNS, "bash", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("in the network of %s: %w: %s", name, err, said)
	}
	return nil
}
