package agent

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// ErrForeign is returned by Open if the data directory belongs to another server's agent.
var ErrForeign = errors.New("the data directory belongs to the agent of another server")

// Roles that an agent remembers for its server.
const (
	rolePrimary    = "primary"
	roleNotPrimary = "not primary"
)

// memory is the agent's durable state (R16). It is on disk before any answer that depends on it.
type memory struct {
	Address   string    `json:"address"` // of the server
	HostGroup string    `json:"hostGroup,omitempty"`
	Stamp     api.Stamp `json:"stamp"`              // highest seen
	Role      string    `json:"role,omitempty"`     // the role last assigned
	Prepared  uint64    `json:"prepared,omitempty"` // generation that this server was prepared for
	Committed uint64    `json:"committed"`          // generation of the last known commit

	// Stopped is the generation in which an order stopped this replica from receiving (R19). Following or resuming resets
	// it to 0.
	Stopped    uint64 `json:"stopped,omitempty"`
	ReplicaSet string `json:"replicaSet,omitempty"` // a primary's recorded replica set (R17), as comma-separated addresses
	ServerID   string `json:"serverId,omitempty"`   // of the server, for orders while it is dead
	DataDir    string `json:"dataDir,omitempty"`    // of the server
	Primary    string `json:"primary,omitempty"`    // the primary of the last commit (R25)

	ReplicaVersion uint64 `json:"replicaVersion,omitempty"` // of the record that ReplicaSet is from
	// Acks is set when the record allows this server to acknowledge (R20), and cleared once acknowledging is confirmed
	// off.
	Acks bool `json:"acks,omitempty"`

	// The newest grant's failsafe settings (R18). Peers lists the agents as comma-separated "address=listen" pairs.
	Failsafe bool   `json:"failsafe,omitempty"`
	Peers    string `json:"peers,omitempty"`
	LeaseMS  int64  `json:"leaseMs,omitempty"`
	// Lent is the generation of a switch that took the primary role and may return it. The commit or the role's return
	// clears Lent.
	Lent uint64 `json:"lent,omitempty"`

	// HighWater is the highest position received in the reign that Committed and Reign name (R27). Forgot marks a new
	// memory, whose HighWater may be too low. Before is the replica's position when a live primary lost its history and
	// began a reign.
	HighWater string `json:"highWater,omitempty"`
	Before    string `json:"before,omitempty"`
	Reign     uint64 `json:"reign,omitempty"`
	Forgot    bool   `json:"forgot,omitempty"`

	// Admitted is the start time of the last server process that was allowed to be the primary (R29). Forked means that the
	// server logged transactions after the position Fork while it lacked what its replicas had received.
	Admitted int64  `json:"admitted,omitempty"`
	Forked   bool   `json:"forked,omitempty"`
	Fork     string `json:"fork,omitempty"`
}

// in returns the memory for a host group. A change of group resets the memory, because each group counts its own
// generations.
func (m memory) in(hostGroup string) memory {
	if m.HostGroup != "" && m.HostGroup != hostGroup {
		m = memory{Address: m.Address, ServerID: m.ServerID, DataDir: m.DataDir, Forgot: true}
	}
	m.HostGroup = hostGroup
	return m
}

// onDisk returns the part of the memory whose change needs a write. A new step alone changes no role.
func (m memory) onDisk() memory {
	m.Stamp.Step = m.stepOnDisk()
	return m
}

// notebook locks the data directory and keeps the memory in agent.json.
type notebook struct {
	path string
	lock *durable.DirLock
	memory
	fresh bool // agent.json did not exist
}

func openNotebook(dir, address string) (*notebook, error) {
	lock, err := durable.Lock(dir)
	if err != nil {
		return nil, err
	}
	n := &notebook{path: filepath.Join(dir, "agent.json"), lock: lock}
	found, err := durable.ReadJSON(n.path, &n.memory)
	switch {
	case err != nil:
		err = fmt.Errorf("read what the agent remembers: %w", err)
	case found && n.Address != address:
		err = fmt.Errorf("%w: %s is of %s, not %s: use another directory", ErrForeign, dir, n.Address, address)
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	n.Address, n.fresh = address, !found
	n.Forgot = n.Forgot || n.fresh
	return n, nil
}

// write stores m if it differs from the stored memory.
func (n *notebook) write(m memory) error {
	if m.onDisk() == n.onDisk() || forgetful {
		return nil
	}
	if err := durable.WriteJSON(n.path, m); err != nil {
		return fmt.Errorf("remember: %w", err)
	}
	return nil
}
