package incident

import (
	"cmp"
	"net"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Fleet is what [Fold] needs to know besides the findings.
type Fleet struct {
	Now      time.Time
	Hosts    map[string]string // by subject; a subject that is missing is its host's name
	Keepers  map[string]string // their addresses, by name
	Groups   map[string]Group
	Absences []fsm.Absence
	Unheard  map[string]bool // servers and proxies that are listed as up, and may still be looking for a new leader
	Stuck    map[string]bool // replicas that receive, and whose SQL thread has stopped
	Earlier  []api.Finding   // the previous result of Fold
}

// Group is a host group.
type Group struct {
	Servers, Proxies []string
	Primary          string
	Failed           string // the primary before the last failover
	Leaving          string // the old primary of a switch that runs, or has just ended
	Announces        bool   // its edition knows announced work
	Unwritable       bool   // a write would fail or wait, although none may have been tried
	WritesElsewhere  bool   // it is a standby or a frozen site

	Apart map[string]Situation // of its servers
}

func (fl Fleet) host(subject string) string { return cmp.Or(fl.Hosts[subject], subject) }

// Hosts names the host of each server, keeper and proxy. A host has the name of its agent, if it has one.
func Hosts(state *fsm.State) map[string]string {
	hosts, byAddress := map[string]string{}, map[string]string{}
	at := func(address, name string) string {
		machine, _, err := net.SplitHostPort(address)
		ip := net.ParseIP(machine)
		if err != nil || machine == "" || machine == "localhost" || ip.IsLoopback() || ip.IsUnspecified() {
			return name
		}
		byAddress[machine] = cmp.Or(byAddress[machine], name)
		return byAddress[machine]
	}
	for _, a := range state.Agents() {
		if g, _ := state.GroupOf(a.Address); g != nil {
			at(a.Address, a.ID)
		}
		hosts[a.Address] = a.ID
	}
	for _, m := range state.Members() {
		hosts[m.Name] = at(m.Address, m.Name)
	}
	for _, p := range state.Proxies("") {
		hosts[p.ID] = at(p.Address, p.Name())
	}
	return hosts
}

// OfServer returns the key of the incident of a server's host.
func OfServer(state *fsm.State, address string) string {
	if a := state.Agent(address); a != nil {
		return keyOf(a.ID)
	}
	return keyOf(address)
}

// OfElection is the key of what a new leader does not know yet.
var OfElection = keyOf(finding.Cluster)

func keyOf(host string) string { return "host/" + host }

// identity tells a finding from all others. It is also the key of a finding that belongs to no host.
func identity(f api.Finding) string { return f.Kind + "/" + f.Group + "/" + f.Subject }
