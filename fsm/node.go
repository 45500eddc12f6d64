package fsm

import (
	"cmp"
	"slices"
)

const maxNodes = 256

// Statuses of a tunnel node.
const (
	NodeOnline  = "online"
	NodeStopped = "stopped"
	NodeLost    = "lost"
)

// Node is a tunnel node.
type Node struct {
	ID           string
	ConnectionID string // names the registration
	Address      string
	Fingerprint  string
	Version      string
	Epoch        uint64 // the cluster epoch at the registration
	Registered   int64
	Status       string
	Since        int64 // of the status
	Draining     bool
}

// Nodes are the tunnel nodes, by id.
func (s *State) Nodes() []*Node { return all[Node](s.txn(), tableNodes, nil) }

// Node is one tunnel node, nil when unknown.
func (s *State) Node(id string) *Node { return first[Node](s.txn(), tableNodes, key(id)) }

// Registered reports whether a node's registration is current. A restore ends every registration,
// because the restored logins are out of date.
func (s *State) Registered(id, connectionID string) bool {
	return (&txn{Txn: s.txn()}).registered(id, connectionID)
}

func (t *txn) registered(id, connectionID string) bool {
	n := first[Node](t.Txn, tableNodes, key(id))
	return n != nil && n.Status == NodeOnline && n.ConnectionID == connectionID && n.Epoch == t.meta().Epoch
}

// node returns a copy that the caller may change.
func (t *txn) node(id string) (*Node, *Refusal) {
	old := first[Node](t.Txn, tableNodes, key(id))
	if old == nil {
		return nil, refuse(CodeKeyMissing, "no node %q: `zeroctl node list` shows them", id)
	}
	return new(*old), nil
}

// endLoginsAt ends all logins that a node owns.
func (t *txn) endLoginsAt(node string) {
	for _, c := range all[Client](t.Txn, tableClients, nil) {
		if c.Online() && c.Login.NodeID == node {
			t.endLogin(*c, EndedNodeGone)
		}
	}
}

// RegisterNode brings a node online, and ends the logins of its previous registration.
type RegisterNode struct {
	ID           string
	ConnectionID string
	Address      string
	Fingerprint  string
	Version      string
}

func (*RegisterNode) commandType() Type { return typeRegisterNode }

func (c *RegisterNode) apply(t *txn) ([]byte, *Refusal) {
	old := first[Node](t.Txn, tableNodes, key(c.ID))
	switch {
	case old == nil:
		if refusal := t.roomForNode(); refusal != nil {
			return nil, refusal
		}
	case old.Status != NodeOnline:
	case old.Address != c.Address || old.Fingerprint != c.Fingerprint:
		return nil, refuse(CodeConflict, "another node named %s is online at %s: give each node its own name", c.ID, old.Address)
	case t.registered(c.ID, c.ConnectionID):
		return nil, nil
	default:
		t.endLoginsAt(c.ID)
	}
	t.put(tableNodes, &Node{
		ID: c.ID, ConnectionID: c.ConnectionID, Address: c.Address, Fingerprint: c.Fingerprint, Version: c.Version,
		Epoch: t.meta().Epoch, Registered: t.header.Time, Status: NodeOnline, Since: t.header.Time, Draining: old != nil && old.Draining,
	})
	return nil, nil
}

// roomForNode drops the node that has been offline longest from a full table. Nodes that get a new
// name at each start would otherwise fill the table.
func (t *txn) roomForNode() *Refusal {
	nodes := all[Node](t.Txn, tableNodes, nil)
	if len(nodes) < maxNodes {
		return nil
	}
	offline := slices.DeleteFunc(nodes, func(n *Node) bool { return n.Status == NodeOnline })
	if len(offline) == 0 {
		return refuse(CodeRateLimited, "%d nodes are online, which is the limit", maxNodes)
	}
	t.drop(tableNodes, slices.MinFunc(offline, func(a, b *Node) int { return cmp.Compare(a.Since, b.Since) }))
	return nil
}

// EndNode ends a registration with all its logins. A later registration is left unchanged.
type EndNode struct {
	ID           string
	ConnectionID string
	Lost         bool // the node went silent, and did not say that it stops
}

func (*EndNode) commandType() Type { return typeEndNode }

func (c *EndNode) apply(t *txn) ([]byte, *Refusal) {
	n, missing := t.node(c.ID)
	if missing != nil || n.Status != NodeOnline || n.ConnectionID != c.ConnectionID {
		return nil, nil
	}
	n.Status, n.Since = NodeStopped, t.header.Time
	if c.Lost {
		n.Status = NodeLost
	}
	t.put(tableNodes, n)
	t.endLoginsAt(c.ID)
	return nil, nil
}

// DrainNode starts or ends a node's drain.
type DrainNode struct {
	ID    string
	On    bool
	Force bool // even if no other node can take the clients
}

func (*DrainNode) commandType() Type { return typeDrainNode }

func (c *DrainNode) apply(t *txn) ([]byte, *Refusal) {
	n, refusal := t.node(c.ID)
	if refusal != nil || n.Draining == c.On {
		return nil, refusal
	}
	takesOver := func(o *Node) bool { return o.ID != c.ID && o.Status == NodeOnline && !o.Draining }
	if c.On && !c.Force && n.Status == NodeOnline && !slices.ContainsFunc(all[Node](t.Txn, tableNodes, nil), takesOver) {
		return nil, refuse(CodeLastProxy, "no other node can take the clients of %s: start another node first, or force the drain", c.ID)
	}
	n.Draining = c.On
	t.put(tableNodes, n)
	return nil, nil
}

// RemoveNode deletes the row of a node that is offline.
type RemoveNode struct {
	ID string
}

func (*RemoveNode) commandType() Type { return typeRemoveNode }

func (c *RemoveNode) apply(t *txn) ([]byte, *Refusal) {
	n, refusal := t.node(c.ID)
	if refusal != nil {
		return nil, refusal
	}
	if n.Status == NodeOnline {
		return nil, refuse(CodeConflict, "node %s is online: drain and stop it first", c.ID)
	}
	t.drop(tableNodes, n)
	return nil, nil
}
