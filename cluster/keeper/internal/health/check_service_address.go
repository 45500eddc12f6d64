package health

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// addressMoves is how long a move of a service address, or a start of keepalived, may take to show in the heartbeats.
const addressMoves = 6 * time.Second

// checkServiceAddresses judges the reports of the proxies that are heard.
func (r *Reporter) checkServiceAddresses(state *fsm.State, out *report) {
	var found []api.Finding
	judged := map[string]bool{}
	for _, g := range state.Groups() {
		address := g.Settings.ServiceAddress
		if address == "" || judged[g.Cluster] || !r.leading() || fsm.Suspended(state) {
			continue
		}
		judged[g.Cluster] = true
		reports := map[string]api.AddressReport{}
		for _, p := range state.Proxies(g.Cluster) {
			if beat := r.Presence.Proxy(p); beat.Fresh() && !p.IsInstance() {
				reports[p.ID] = *cmp.Or(beat.About(address), &api.AddressReport{State: api.AddressUnfit, Fault: "its proxy says nothing of the address: upgrade it"})
			}
		}
		for _, f := range append(judgeServiceAddress(address, reports), judgeWrongPort(address, reports)...) {
			f.Group = g.Name // so that it joins the incident of a lost proxy's host
			found = append(found, f)
		}
	}
	out.add(r.addresses.lasting(found, r.Env.Now())...)
}

// judgeServiceAddress takes the reports by proxy.
func judgeServiceAddress(address string, reports map[string]api.AddressReport) []api.Finding {
	var holders []string
	faults, spares, heard := "", 0, false
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		report := reports[name]
		heard = heard || report.Holder != "" // that host's proxy may be cut off from the keepers
		switch deaf := deafTo(report, reports); {
		case report.State == api.AddressHeld:
			holders = append(holders, name)
		case report.State == api.AddressUnfit:
			faults += "; " + name + ": " + report.Fault
		case report.State == api.AddressStandby && deaf != "":
			faults += "; " + name + ": its VRRP packets (IP protocol 112) do not reach " + deaf
		case report.State == api.AddressStandby:
			spares++
		}
	}
	var f api.Finding
	switch {
	case len(reports) == 0:
		return nil
	case len(holders) > 1:
		f = finding.ServiceAddressShared.About(address, "%s each hold the virtual IP %s, so its connections break", strings.Join(holders, " and "), address)
	case len(holders) == 0 && !heard:
		f = finding.ServiceAddressUnheld.About(address, "no host holds the virtual IP %s, so its clients reach no proxy%s", address, faults)
	case spares == 0:
		f = finding.ServiceAddressNoSpare.About(address, "no other host could take the virtual IP %s%s", address, faults)
	case faults != "":
		f = finding.ServiceAddressNoSpare.About(address, "not every host could take the virtual IP %s%s", address, faults)
		f.Severity = api.SeverityNote
	default:
		return nil
	}
	return []api.Finding{f}
}

// judgeWrongPort warns also while the holder is the primary, because nothing else shows the mistake before a switch.
func judgeWrongPort(address string, reports map[string]api.AddressReport) []api.Finding {
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		if client := reports[name].Direct; client != "" {
			return []api.Finding{finding.ServiceAddressWrongPort.About(address,
				"a client at %s uses port 3306 instead of %s, so it bypasses the proxy, and its writes fail whenever the holder is not the primary", client, address)}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		if r := reports[name]; r.No3306 != "" && (r.State == api.AddressHeld || r.State == api.AddressStandby) {
			return []api.Finding{finding.ServiceAddressWrongPort.About(address,
				"while %s holds the virtual IP, port 3306 reaches that host's own server instead of its proxy: %s", name, r.No3306)}
		}
	}
	return nil
}

// deafTo names a host that would take the address from the sender, because it does not hear it.
func deafTo(sender api.AddressReport, reports map[string]api.AddressReport) (deaf string) {
	for name, other := range reports {
		runs := other.State == api.AddressHeld || other.State == api.AddressStandby
		if runs && other.Own != sender.Own && !slices.Contains(other.Hears, sender.Own) {
			deaf = max(deaf, name)
		}
	}
	return deaf
}

// addressTrouble remembers since when each finding about a service address has been found.
type addressTrouble struct {
	mu    sync.Mutex
	first map[incident.ID]time.Time
}

// lasting returns the findings that no move explains.
func (a *addressTrouble) lasting(found []api.Finding, now time.Time) []api.Finding {
	a.mu.Lock()
	defer a.mu.Unlock()
	first := map[incident.ID]time.Time{}
	for _, f := range found {
		first[incident.IDOf(f)] = cmp.Or(a.first[incident.IDOf(f)], now)
	}
	a.first = first
	return slices.DeleteFunc(found, func(f api.Finding) bool { return now.Sub(first[incident.IDOf(f)]) < addressMoves })
}
