package tunnel

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

// nodeList knows where the nodes are, and which to try first. A fingerprint identifies a node, whatever its address.
type nodeList struct {
	given   []string // addresses from the user, which may lead through NAT or a load balancer
	trusted []string // fingerprints from the user

	mu     sync.Mutex
	nodes  []protocol.Node
	failed map[string]time.Time // by address
}

func (l *nodeList) set(nodes []protocol.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes = nodes
	maps.DeleteFunc(l.failed, func(_ string, at time.Time) bool { return time.Since(at) > time.Minute })
}

// blame moves an address to the end of the order.
func (l *nodeList) blame(address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed[address] = time.Now()
}

// pins returns the trusted fingerprints, which are none only before the first contact.
func (l *nodeList) pins() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	pins := slices.Clone(l.trusted)
	for _, n := range l.nodes {
		pins = append(pins, n.Fingerprint)
	}
	return pins
}

// others returns the ids of the available nodes by fingerprint, without the given node.
func (l *nodeList) others(except string) map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	ids := map[string]string{}
	for _, n := range l.nodes {
		if n.Available && n.Fingerprint != except {
			ids[n.Fingerprint] = n.ID
		}
	}
	return ids
}

// suits reports whether a node is an alternative to the node except. Without except, any node is better than none.
func (l *nodeList) suits(fingerprint, except string) bool {
	return except == "" || l.others(except)[fingerprint] != ""
}

// addresses returns the addresses that may lead to a node that suits. The longest time since a failure goes first.
// Among equals, the user's order comes before a random order, and unavailable nodes come last.
func (l *nodeList) addresses(except string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := slices.Clone(l.given)
	// A list that was read from the file says nothing about availability.
	fresh := slices.ContainsFunc(l.nodes, func(n protocol.Node) bool { return n.Available })
	var last []string
	for _, i := range rand.Perm(len(l.nodes)) {
		n := l.nodes[i]
		same := func(address string) bool { return address == n.Address }
		switch {
		case except != "" && (n.Fingerprint == except || !n.Available):
			list = slices.DeleteFunc(list, same)
		case fresh && !n.Available:
			list, last = slices.DeleteFunc(list, same), append(last, n.Address)
		case !slices.Contains(list, n.Address):
			list = append(list, n.Address)
		}
	}
	list = append(list, last...)
	slices.SortStableFunc(list, func(a, b string) int { return l.failed[a].Compare(l.failed[b]) })
	return list
}
