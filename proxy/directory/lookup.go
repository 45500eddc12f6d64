package directory

import (
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// Service returns a service, or nil.
func (r *replica) Service(name string) *api.Service {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.services[name]
}

// Services returns all services, by name.
func (r *replica) Services() []*api.Service {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.services.sorted()
}

// Node returns a node, or nil.
func (r *replica) Node(id string) *api.Node {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.nodes[id]
}

// Nodes returns all nodes by id, including those that are offline.
func (r *replica) Nodes() []*api.Node {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.nodes.sorted()
}

// Client returns a client, or nil.
func (r *replica) Client(clientID string) *api.TunnelClient {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.clients[clientID]
}

// ClientsAt returns the clients that a node owns, in no particular order. It scans all clients.
func (r *replica) ClientsAt(nodeID string) (clients []*api.TunnelClient) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, c := range r.clients {
		if c.Login != nil && c.Login.NodeID == nodeID {
			clients = append(clients, c)
		}
	}
	return clients
}

// Transfer returns a transfer, or nil.
func (r *replica) Transfer(id string) *api.Transfer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.transfers[id]
}

// Transfers returns all transfers, by id.
func (r *replica) Transfers() []*api.Transfer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.transfers.sorted()
}

// TransfersOf returns the transfers that have a client as their listener or target, by id.
func (r *replica) TransfersOf(clientID string) []*api.Transfer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.byClient[clientID].sorted()
}

// TransferByHost returns the http or tls transfer of a host name without a port, or nil.
// The exact name wins, and then the longest wildcard. A wildcard stands for one or more labels.
func (r *replica) TransferByHost(kind, host string) *api.Transfer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	host = api.CanonicalHost(host)
	t := r.byHost[hostKey{kind, host}]
	for t == nil && len(host) <= maxHostName {
		label, parent, found := strings.Cut(host, ".")
		if !found || label == "" {
			break
		}
		t, host = r.byHost[hostKey{kind, "*." + parent}], parent
	}
	return t
}

// maxHostName is the length of the longest name in DNS. It bounds the search for a wildcard.
const maxHostName = 253
