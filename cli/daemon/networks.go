package daemon

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"github.com/zerokeeper/zero/transport/drill"
)

// Restrict applies --local-networks to the listener that was opened at address.
func (e *Env) Restrict(address string, ln net.Listener) net.Listener {
	return e.networks.Restrict(address, ln)
}

// Advertises names the host:port at which others look for the daemon. An IP address within --local-networks must be the
// host's own, so its loss is reported. Any other may be that of a NAT.
func (e *Env) Advertises(address string) {
	if at, err := netip.ParseAddrPort(address); err == nil && e.networks.Contain(at.Addr()) {
		for _, f := range drill.ExpectAddress(at.Addr()) {
			e.Log.Error(f.Text, "remedy", f.Remedy)
		}
	}
}

// explainBind adds the likely cause to the error of a port whose address the host lacks.
func explainBind(err error) error {
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("%w: this host does not have that address; if it has changed, and zeroctl installed the host, run `zeroctl setup --address NEW`", err)
	}
	return err
}
