package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// ServiceAddresses says who holds each service address, and who stands by.
func ServiceAddresses(groups []api.Group, proxies []api.Proxy) (lines []string) {
	for _, g := range groups {
		if g.ServiceAddress == "" {
			continue
		}
		names, heard := map[api.AddressState][]string{}, ""
		for _, p := range proxies {
			if r := p.ServiceAddress; r != nil && r.Address == g.ServiceAddress && p.InstanceOf == "" {
				names[r.State], heard = append(names[r.State], p.ID), cmp.Or(heard, r.Holder)
			}
		}
		line := fmt.Sprintf("virtual IP %s: held by %s; standing by: %s", g.ServiceAddress,
			cmp.Or(strings.Join(names[api.AddressHeld], " and "), heard, "no known host"), cmp.Or(strings.Join(names[api.AddressStandby], ", "), "none"))
		if g.Suspended && len(names) == 0 {
			line = fmt.Sprintf("virtual IP %s: suspended until `zeroctl backup adopt`", g.ServiceAddress)
		}
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}
