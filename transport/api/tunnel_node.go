package api

import "time"

// Requests from a tunnel node to a keeper.
const (
	// TunnelNodeOnline (NodeRecord, Written) registers a node and ends the logins of its previous registration.
	// Conflict means that a node with this id is online with another address or certificate.
	TunnelNodeOnline = "TunnelNodeOnline"
	// TunnelNodeHeartbeat (NodeRef, no data) renews a registration. StaleGeneration means that the registration
	// and its logins have ended. The node then registers with a new ConnectionID.
	TunnelNodeHeartbeat = "TunnelNodeHeartbeat"
	// TunnelNodeOffline (NodeRef, Written) ends a registration and its logins at shutdown.
	TunnelNodeOffline = "TunnelNodeOffline"
)

// Requests from an operator to a keeper.
const (
	TunnelNodeList   = "TunnelNodeList"   // no body, NodeListAnswer
	TunnelNodeDrain  = "TunnelNodeDrain"  // NodeDrainRequest, Written
	TunnelNodeRemove = "TunnelNodeRemove" // NodeRequest, Written; Conflict while the node is online
)

// The timing of a node's registration.
const (
	NodeBeat = 500 * time.Millisecond // between heartbeats
	NodeTTL  = 3 * time.Second        // silence after which the leader ends the registration
)

// Statuses of a node.
const (
	NodeOnline  = "online"
	NodeStopped = "stopped" // the node said that it shuts down
	NodeLost    = "lost"    // the node's heartbeats stopped
)

// NodeRef names one registration of a node.
type NodeRef struct {
	NodeID       string `json:"nodeId"`
	ConnectionID string `json:"connectionId"` // random for each registration
}

// NodeRecord is what a node says about itself.
type NodeRecord struct {
	NodeRef
	ServiceAddr string `json:"serviceAddr"` // host:port for clients and other nodes
	Fingerprint string `json:"fingerprint"` // of the node's certificate
	Version     string `json:"version,omitempty"`
}

// Node is a stored node. The row stays until an operator removes it.
type Node struct {
	NodeRecord
	ConnectionTime time.Time `json:"connectionTime"`
	Status         string    `json:"status"`
	Since          time.Time `json:"since"`              // of the status
	Draining       bool      `json:"draining,omitempty"` // survives a restart of the node
	Clients        int       `json:"clients"`            // logins; counted only for operators
}

// Online reports whether the node is registered. A nil node is not.
func (n *Node) Online() bool { return n != nil && n.Status == NodeOnline }

// NodeListAnswer has all nodes, by id.
type NodeListAnswer struct {
	Nodes []*Node `json:"nodes"`
}

// NodeRequest names a node.
type NodeRequest struct {
	NodeID string `json:"nodeId"`
}

// NodeDrainRequest starts or ends a drain. LastProxy means that no other node could take the clients.
type NodeDrainRequest struct {
	NodeID string `json:"nodeId"`
	On     bool   `json:"on"`
	Force  bool   `json:"force,omitempty"` // drain even the last node
}
