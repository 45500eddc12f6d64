package rolestate

import (
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// Roles that an agent remembers for its server.
const (
	RolePrimary    = "primary"
	RoleNotPrimary = "not primary"
)

// Memory is the agent's durable state (R16). It is on disk before any answer that depends on it.
type Memory struct {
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

	// Detour is the replica that a failover last ordered this server to catch up from. A commit clears it.
	Detour string `json:"detour,omitempty"`
	// Parked is the candidate that a planned switch last ordered this server to receive from. ParkedIn is the generation of
	// that switch. A commit clears both.
	Parked   string `json:"parked,omitempty"`
	ParkedIn uint64 `json:"parkedIn,omitempty"`

	ReplicaVersion uint64 `json:"replicaVersion,omitempty"` // of the record that ReplicaSet is from
	// Acks is set when the record allows this server to acknowledge (R20), and cleared once acknowledging is confirmed
	// off.
	Acks bool `json:"acks,omitempty"`

	// The newest grant's failsafe settings (R18). Peers lists the agents as comma-separated "address=listen" pairs.
	Failsafe bool   `json:"failsafe,omitempty"`
	Peers    string `json:"peers,omitempty"`
	LeaseMS  int64  `json:"leaseMs,omitempty"`
	Cluster  string `json:"cluster,omitempty"` // whose proxies may borrow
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
	// MissedRewind means that the group was rewound while the server was outside it, and that Before is not yet known.
	MissedRewind bool `json:"missedRewind,omitempty"`

	// Admitted is the start time of the last server process that was allowed to be the primary (R29). Forked means that the
	// server logged transactions after the position Fork while it lacked what its replicas had received.
	Admitted int64  `json:"admitted,omitempty"`
	Forked   bool   `json:"forked,omitempty"`
	Fork     string `json:"fork,omitempty"`

	// Rewound is the generation of the group's last rewind. Abandoned lists the servers that were not rebuilt since, as
	// comma-separated addresses (R31).
	Rewound   uint64 `json:"rewound,omitempty"`
	Abandoned string `json:"abandoned,omitempty"`

	// Flavor is the group's, as in a grant. Keyring and Blank are about a MySQL server. Blank is its UUID while it takes part in a
	// group that has no transaction yet.
	Flavor      string `json:"flavor,omitempty"`
	BinlogIndex string `json:"binlogIndex,omitempty"`
	Keyring     string `json:"keyring,omitempty"` // the path of the file that opens its encrypted logs
	Blank       string `json:"blank,omitempty"`

	Site api.SiteRole `json:"site,omitzero"` // the group's role, from a grant or a promotion (R48)

	Host Host `json:"-"` // in a file of its own, which an older agent leaves alone
}

// In returns the memory for a host group. A change of group resets the memory, because each group counts its own
// generations.
func (m Memory) In(hostGroup string) Memory {
	if m.HostGroup != "" && m.HostGroup != hostGroup {
		m = Memory{Address: m.Address, ServerID: m.ServerID, DataDir: m.DataDir, Forgot: true, Host: m.Host}
	}
	m.HostGroup = hostGroup
	return m
}

// onDisk returns the part of the memory whose change needs a write. A new step alone changes no role.
func (m Memory) onDisk() Memory {
	m.Stamp.Step, m.Host = m.stepOnDisk(), Host{}
	return m
}

// stepOnDisk reduces the step to the part worth a disk write. Only failsafe needs a part: whether a switch is open.
func (m Memory) stepOnDisk() uint8 {
	switch {
	case !m.Failsafe || m.Stamp.Step == api.StepRequested:
		return 0
	case m.Stamp.Step == api.StepIdle:
		return api.StepIdle
	}
	return api.StepStopping
}

// Stale reports whether a stamp is below the highest one seen (R8).
func (m Memory) Stale(s api.Stamp) bool { return s.Compare(m.Stamp) < 0 && !ignoreStamps }

// SameReign reports whether both memories count received positions in the same reign (R27).
func (m Memory) SameReign(o Memory) bool { return m.Committed == o.Committed && m.Reign == o.Reign }

// InSwitch reports whether only orders may act during a step.
func InSwitch(step uint8) bool {
	return step == api.StepStopping || step == api.StepFencing || step == api.StepCatchingUp
}

// StoppedAt reports whether an order to stop receiving still applies at stamp s (R19). A recorded commit or rollback ends it.
func (m Memory) StoppedAt(s api.Stamp) bool {
	return m.Stopped != 0 && m.Stopped == s.Generation && s.Step < api.StepPromoting
}

// KeepsRole reports whether the server was fenced as the primary in the stamp's generation, or has got that role back by the
// generation's commit. A change of the site's role promotes such a server without a preparation.
func (m Memory) KeepsRole() bool {
	generation := m.Stamp.Generation
	return generation != 0 && (m.Lent == generation || m.Role == RolePrimary && m.Committed == generation)
}

// IsParked reports whether a replica still has the source that a planned switch parked it at. r may be nil.
func (m Memory) IsParked(r *mysql.Replication) bool {
	return r != nil && r.Source() == m.Parked && r.Source() != m.Detour
}

// Admits reports whether the server's process may open without asking. An agent that has never admitted a process
// accepts a writable one, so that an upgrade stops no write.
func (m Memory) Admits(s mysql.State) bool {
	return s.Started == m.Admitted || m.Admitted == 0 && s.Open()
}

// Set returns the addresses of the replica set.
func (m Memory) Set() []string {
	if m.ReplicaSet == "" {
		return nil
	}
	return strings.Split(m.ReplicaSet, ",")
}

// Peer returns the listen address of a datasource's agent.
func (m Memory) Peer(address string) (listen string, ok bool) {
	for _, p := range api.SplitPeers(m.Peers) {
		if p.Address == address {
			return p.Listen, true
		}
	}
	return "", false
}
