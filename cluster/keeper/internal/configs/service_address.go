package configs

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// addressPatience is how long a new version waits for the trial of its service address. It fits into a push's default timeout.
	addressPatience = 8 * time.Second
	addressLook     = 100 * time.Millisecond
)

// checkServiceAddress refuses a new service address that no host can hold. Hosts that do not answer only cause a warning.
func (pub *Publisher) checkServiceAddress(ctx context.Context, state *fsm.State, e *draft) (warnings []string, _ error) {
	trial := api.AddressTryRequest{Cluster: e.parsed.Name, Address: e.parsed.ServiceAddress}
	isNew := trial.Address != "" && ipOf(trial.Address) != ipOf(fleet.ServiceAddress(state, trial.Cluster))
	if !isNew || e.undo || fsm.Suspended(state) { // a suspended site's hosts get no orders
		return nil, nil
	}
	if pub.wasFormerAddress(state, trial) && !pub.AddressIsHeld(trial.Cluster) {
		return nil, nil // a refusal would keep an address that has failed, instead of the one that the applications know
	}
	// A fault at the start is from an earlier trial, and may have been mended. The hosts check again while the trial lasts.
	inherited := slices.ContainsFunc(pub.TryAddress(trial), func(p api.Proxy) bool { return p.ServiceAddress != nil && p.ServiceAddress.State == api.AddressUnfit })
	for end := time.Now().Add(addressPatience); ; {
		var faults []string
		pending := false
		for _, p := range pub.TryAddress(trial) {
			switch r := p.ServiceAddress; {
			case !p.Connected:
			case r == nil || r.State == api.AddressChecking:
				pending = true
			case r.State == api.AddressUnfit || r.State == api.AddressOutside:
				faults = append(faults, "on "+p.ID+" "+r.Fault)
			default:
				return nil, nil
			}
		}
		over := time.Now().After(end) || !pending && !inherited
		switch {
		case over && !pending && len(faults) > 0:
			return nil, api.Errorf(api.ConfigCheck, "nothing was published, because no host can hold the virtual IP %s: %s", trial.Address, strings.Join(faults, "; "))
		case over:
			return []string{"no host has shown that it can hold the virtual IP " + trial.Address + ": `zeroctl status` says whether one takes it"}, nil
		case !wait.Sleep(ctx, addressLook):
			return nil, api.Errorf(api.Deadline, "nothing was published, because the hosts still check the virtual IP %s: try again with a longer --wait", trial.Address)
		}
	}
}

// wasFormerAddress reports whether the live version has replaced this address by another.
func (pub *Publisher) wasFormerAddress(state *fsm.State, trial api.AddressTryRequest) bool {
	versions := state.Configs(trial.Cluster)
	if len(versions) < 2 || fleet.ServiceAddress(state, trial.Cluster) == "" {
		return false
	}
	former, err := conf.Parse(versions[len(versions)-2].Content, conf.Options{Dev: pub.Dev})
	return err == nil && former.ServiceAddress == trial.Address
}

// ipOf takes an address that conf has checked, or "".
func ipOf(address string) netip.Addr {
	at, _ := netip.ParseAddrPort(address) // zero for ""
	return at.Addr()
}
