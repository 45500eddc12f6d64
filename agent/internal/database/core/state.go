package core

import (
	"fmt"
	"time"
)

// State is a snapshot of the server's settings and status.
type State struct {
	Address   string  `json:"address"`
	Reachable bool    `json:"reachable"`
	Flavor    Flavor  `json:"flavor,omitempty"`
	Version   string  `json:"version,omitempty"` // as the server writes it
	Parsed    Version `json:"-"`

	ServerID uint32 `json:"serverId"`
	// ServerUID is @@server_uid, if the server has it: a hash of the MAC address and the port. Containers share it and a
	// new network card changes it, so compare Identity instead.
	ServerUID string `json:"serverUid,omitempty"`
	// ServerUUID is MySQL's @@server_uuid, which names the server's own transactions.
	ServerUUID string `json:"serverUuid,omitempty"`
	// Identity is the server_id in decimal, which Preflight proves unique in a group. Orders must match both Identity and
	// the address (R24).
	Identity string `json:"identity,omitempty"`
	DataDir  string `json:"dataDir,omitempty"`
	Empty    bool   `json:"empty,omitempty"` // DataDir has the file zero-empty (R42)

	ReadOnly        bool   `json:"readOnly"`
	HalfOpen        bool   `json:"halfOpen,omitempty"` // MySQL has read_only without super_read_only: it is neither fenced nor open
	Scripted        bool   `json:"-"`                  // the SQL of InitSQL or Unlogged holds it half open, and restores the fence at its end
	LogBin          bool   `json:"logBin"`
	LogSlaveUpdates bool   `json:"logSlaveUpdates"`
	SyncBinlog      uint64 `json:"syncBinlog"`
	GTIDStrict      bool   `json:"gtidStrict"`
	EventScheduler  string `json:"eventScheduler,omitempty"` // ON, OFF or DISABLED

	// On MySQL, GTIDSlavePos is gtid_executed, and the other three add the commits that wait. Sets reads them on both flavors.
	GTIDBinlogPos   string `json:"gtidBinlogPos"`
	GTIDBinlogState string `json:"gtidBinlogState"`
	GTIDSlavePos    string `json:"gtidSlavePos"`
	GTIDCurrentPos  string `json:"gtidCurrentPos"`
	GTIDPurged      string `json:"gtidPurged,omitempty"` // MySQL's gtid_purged

	BinlogFile     string `json:"binlogFile,omitempty"`
	BinlogPosition uint64 `json:"binlogPosition,omitempty"` // bytes
	BinlogIndex    string `json:"-"`                        // log_bin_index
	Keyring        string `json:"-"`                        // the path of MySQL's keyring, while binlog_encryption is on

	RelayLogBase string `json:"-"` // relay_log_basename
	SyncRelayLog uint64 `json:"-"`

	SemiSync    SemiSync     `json:"semiSync"`
	Replication *Replication `json:"replication,omitempty"` // nil: the server has no source
	// NamedConnections counts replication connections besides the default one,
	// which zero does not support.
	NamedConnections int `json:"namedConnections,omitempty"`
	// GroupReplication means that a MySQL server is, or is set up to be, a member of a replication group.
	GroupReplication bool `json:"groupReplication,omitempty"`

	GTIDDomain uint32 `json:"gtidDomain"` // of the server's own writes

	Commits *Commits `json:"-"` // in flight; nil: not checked

	Connections uint64 `json:"connections"` // open now
	Uptime      uint64 `json:"uptime"`      // seconds
	// Started is when the server's process started, in unix seconds. Once Uptime is above 0, it tells the process from the next.
	Started int64 `json:"started,omitempty"`
	// Sequence numbers of InnoDB's redo log: its end, and the part that is on disk.
	RedoCurrent uint64 `json:"-"`
	RedoFlushed uint64 `json:"-"`
	RedoPolicy  string `json:"-"` // innodb_flush_log_at_trx_commit
	Written     uint64 `json:"-"` // changes with each write, also outside the binary log
	Kills       uint64 `json:"-"` // KILL statements since the start
	// ReplicaLogins is MariaDB's Slave_connections.
	ReplicaLogins uint64

	// Channel is the connection from a standby's primary to its source; nil: none. NamedConnections does not count it.
	Channel *Replication `json:"channel,omitempty"`
	// Following means that the server leads a group that does not write, and was not fenced since. It is also true whenever
	// Channel receives. It needs a lease, as read_only=0 does (R49).
	Following bool `json:"following,omitempty"`
}

// SemiSync is the server's part in semi-synchronous replication.
type SemiSync struct {
	SourceEnabled bool   `json:"sourceEnabled"`
	SourceActive  bool   `json:"sourceActive"` // commits do wait
	WaitPoint     string `json:"waitPoint,omitempty"`
	TimeoutMS     uint64 `json:"timeoutMs"`
	WaitNoReplica bool   `json:"waitNoReplica"` // wait even if no replica is there
	Clients       uint64 `json:"clients"`       // replicas that acknowledge
	WaitSessions  uint64 `json:"waitSessions"`  // sessions that wait now
	Acknowledged  uint64 `json:"acknowledged"`  // commits, since the server's start
	// Unacknowledged counts the commits that were confirmed without an acknowledgement.
	Unacknowledged uint64 `json:"-"`
	// SwitchOffs counts how often the source stopped waiting, by a setting or after a timeout.
	SwitchOffs uint64 `json:"-"`

	ReplicaEnabled bool `json:"replicaEnabled"`
	ReplicaActive  bool `json:"replicaActive"`
}

// Executed merges gtid_binlog_state and gtid_slave_pos into all transactions that the server has. A clone's binary log
// starts empty, so both are needed. It fails on MySQL: use Sets.
func (s State) Executed() (GTIDState, error) {
	return Executed(s.GTIDBinlogState, s.GTIDSlavePos)
}

// Executed is State.Executed for the two texts.
func Executed(binlogState, slavePos string) (GTIDState, error) {
	st, err := ParseGTIDState(binlogState)
	if err != nil {
		return nil, fmt.Errorf("gtid_binlog_state: %w", err)
	}
	pos, err := ParseGTIDState(slavePos)
	if err != nil {
		return nil, fmt.Errorf("gtid_slave_pos: %w", err)
	}
	return st.Merge(pos), nil
}

// PositionTimeout bounds SHOW MASTER STATUS, which blocks behind stalled commits.
const PositionTimeout = 200 * time.Millisecond

// Open reports whether ordinary accounts can write.
func (s State) Open() bool { return !s.ReadOnly && !s.HalfOpen }

// Leads reports whether the server acts as a primary, at a main site or at a standby.
func (s State) Leads() bool { return s.Open() || s.Following }

// Fenced reports whether the server takes transactions neither from clients nor from its group's source.
func (s State) Fenced() bool { return s.ReadOnly && !s.Following }
