package resolve

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
)

// List returns the IP addresses of some hosts, sorted and with commas between them. It leaves out a name's loopback address,
// which only means this host. With an error, the list lacks the names that have failed.
func List(ctx context.Context, hosts []string) (list string, failures error) {
	var all []string
	for _, host := range hosts {
		if ip, err := netip.ParseAddr(host); err == nil {
			all = append(all, ip.WithZone("").String())
			continue
		}
		answer, err := Lookup(ctx, host)
		failures = errors.Join(failures, err)
		for _, ip := range answer.Addrs {
			if !ip.IsLoopback() {
				all = append(all, ip.Unmap().WithZone("").String())
			}
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), ","), failures
}
