package api

import "time"

// DirectoryFetch is a node's linearizable read of the services, nodes, clients and transfers that changed
// after a position. The answer is a streamed DirectoryUpdate.
const DirectoryFetch = "DirectoryFetch"

// DirectoryWait is how long the leader holds a DirectoryFetch that waits for a change.
const DirectoryWait = time.Second

// DirectoryPosition identifies a state of the keepers. Indexes are comparable only within one cluster and epoch.
type DirectoryPosition struct {
	ClusterID string `json:"clusterId"`
	Epoch     uint64 `json:"epoch"`
	Index     uint64 `json:"index"`
}

// DirectoryRequest asks for the changes after a position. The zero position asks for all rows.
type DirectoryRequest struct {
	After DirectoryPosition `json:"after"`
	Wait  bool              `json:"wait,omitempty"` // for a change, at most DirectoryWait
	// VisitorRules promises that the node applies a transfer's AllowFrom and ProxyProtocol.
	// Any other node is told that such a transfer does not exist.
	VisitorRules bool `json:"visitorRules,omitempty"`
}

// DirectoryUpdate has each changed row as of its position, by name or id. A nil row was deleted.
type DirectoryUpdate struct {
	DirectoryPosition
	Full      bool                     `json:"full,omitempty"` // these are all rows
	Services  map[string]*Service      `json:"services,omitempty"`
	Nodes     map[string]*Node         `json:"nodes,omitempty"`
	Clients   map[string]*TunnelClient `json:"clients,omitempty"`
	Transfers map[string]*Transfer     `json:"transfers,omitempty"`
}
