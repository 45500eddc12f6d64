package view

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// SingleLosses adds hosts to the servers without which a group would take no writes. The leader cannot, because only the
// caller's findings say which keepers are down. Daemons count as one host's if their addresses differ only in the port.
func SingleLosses(g api.Group, fleet *api.ClusterViewAnswer, findings []api.Finding) []api.SingleLoss {
	if len(g.Protections) == 0 {
		return nil // the keepers do not tell
	}
	var keepers, proxies, servers hosts
	voters, up := votersUp(fleet.Members, findings)
	for _, m := range up {
		keepers = append(keepers, hostOf(m.Address, m.Name))
	}
	for _, p := range fleet.Proxies {
		if p.Cluster == g.Cluster && p.Status == api.StatusUp && p.Connected {
			proxies = append(proxies, hostOf(p.Address, p.ID))
		}
	}
	failsafe := g.Failsafe // it needs the agent of every server in the semi-sync set
	for _, d := range g.Datasources {
		if d.Address == g.Primary || d.Replica != "" {
			servers = append(servers, hostOf(d.Address, d.Address))
			failsafe = failsafe && d.Agent == api.StatusUp
		}
	}
	list := slices.Clone(g.SingleLosses)
	for _, host := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(keepers, proxies, servers)))) {
		add := func(why, remedy string) {
			list = append(list, api.SingleLoss{Kind: api.LossOfHost, Name: host, Why: why, Remedy: remedy})
		}
		if servers.on(host) > 1 && !writesWithout(g, host, servers) {
			add("it runs several of the group's servers", "Give each server a host of its own.")
		}
		bridged := failsafe && servers.on(host) == 0
		if keepers.on(host) > 0 && len(keepers)-keepers.on(host) <= voters/2 && !bridged {
			add("the keepers would have no majority", "Keep three keepers running on three hosts.")
		}
		if len(proxies) > 0 && proxies.on(host) == len(proxies) {
			add("no proxy would be left", "Run a proxy on another host, and let the applications use both.")
		}
	}
	return list
}

// writesWithout reports whether a group goes on without a host that runs several of its servers.
func writesWithout(g api.Group, host string, servers hosts) bool {
	left := len(servers) - servers.on(host)
	if g.Policy == api.PolicyAvailable {
		return left > 0
	}
	return host != hostOf(g.Primary, g.Primary) && (left > 1 || g.WriteAlone) // a lossless failover asks every replica
}

// hosts has the host of each daemon of one kind.
type hosts []string

func (list hosts) on(host string) (daemons int) {
	for _, one := range list {
		if one == host {
			daemons++
		}
	}
	return daemons
}

// hostOf returns the host of an address, or the daemon's name if it listens on all addresses.
func hostOf(address, name string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil || host == "" || net.ParseIP(host).IsUnspecified() {
		return name
	}
	return host
}

// LossLines words single losses. Those with the same cause share a line.
func LossLines(list []api.SingleLoss, site *api.Site) (lines []string) {
	stops := "writes"
	if site != nil && !site.Writes() {
		stops = "this site's replication"
	}
	names := map[api.SingleLoss][]string{}
	var causes []api.SingleLoss
	for _, loss := range list {
		cause := api.SingleLoss{Kind: loss.Kind, Why: loss.Why, Remedy: loss.Remedy}
		if names[cause] == nil {
			causes = append(causes, cause)
		}
		names[cause] = append(names[cause], loss.Name)
	}
	for _, c := range causes {
		lines = append(lines, fmt.Sprintf("The loss of %s %s would stop %s, because %s. %s", c.Kind, strings.Join(names[c], " or "), stops, c.Why, c.Remedy))
	}
	return lines
}
