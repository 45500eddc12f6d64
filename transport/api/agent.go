package api

// Requests from an operator to a keeper.
const (
	AgentList       = "AgentList"
	AgentLoad       = "AgentLoad"
	AgentBinlog     = "AgentBinlog"
	AgentStateFetch = "AgentStateFetch"
)

// Orders from the leader to an agent.
const (
	LoadFetch   = "LoadFetch"
	BinlogFetch = "BinlogFetch"
	StateFetch  = "StateFetch"
)

// Agent is an agent as the keepers know it.
type Agent struct {
	ID         string      `json:"id"`
	Address    string      `json:"address"`
	Status     string      `json:"status"`
	Version    string      `json:"version"`
	ServerID   string      `json:"serverId,omitempty"`
	Role       string      `json:"role"`
	ReadOnly   bool        `json:"readOnly"`
	Alarm      string      `json:"alarm,omitempty"`
	Zone       string      `json:"zone,omitempty"`
	Connected  bool        `json:"connected"`
	MySQL      MySQLStatus `json:"mysql"`
	SystemInfo SystemInfo  `json:"systemInfo"`
	AgeMS      int64       `json:"ageMs"`

	// As in the last heartbeat.
	LagMS    *int64 `json:"lagMs,omitempty"` // nil: unknown, or not a replica
	Position string `json:"position,omitempty"`
	Received string `json:"received,omitempty"`
	Applied  string `json:"applied,omitempty"`
	// RehearsedMS is the age of the agent's rehearsal: the findings show all that it would find so long ago. nil: it does not rehearse.
	RehearsedMS *int64 `json:"rehearsedMs,omitempty"`

	// Of the server, as in the last heartbeat.
	Flavor        string `json:"flavor,omitempty"`
	ServerVersion string `json:"serverVersion,omitempty"`
	ServerUUID    string `json:"serverUuid,omitempty"`

	Disks *Disks `json:"disks,omitempty"` // as last reported
}

// AgentListRequest lists agents.
type AgentListRequest struct{ Page }

// AgentListAnswer answers AgentList.
type AgentListAnswer struct {
	Agents []Agent `json:"agents"`
	Next   string  `json:"next,omitempty"`
}

// AgentRef names an agent by its datasource's address; Role is for AgentBinlog.
// The data of AgentLoad, AgentBinlog and AgentStateFetch is the agent's own
// answer: Load, Binlog, AgentState.
type AgentRef struct {
	Address string `json:"address"`
	Role    string `json:"role,omitempty"`
}

// Roles of BinlogFetch.
const (
	BinlogMaster = "master"
	BinlogSlave  = "slave"
)

// LoadFetchRequest asks for the load of the database's host.
type LoadFetchRequest struct{}

// Load answers LoadFetch.
type Load struct {
	Load1        float64 `json:"load1"` // the kernel's load averages
	Load5        float64 `json:"load5"`
	Load15       float64 `json:"load15"`
	Cores        int     `json:"cores"`        // logical
	MemTotal     uint64  `json:"memTotal"`     // bytes
	MemAvailable uint64  `json:"memAvailable"` // bytes
	DiskFree     uint64  `json:"diskFree"`     // bytes that mysqld may use on its data directory's file system
	Connections  int     `json:"connections"`  // of mysqld
}

// BinlogFetchRequest asks for a position. Role master means the server's own binary log. Role slave means
// the executed part of its source's log.
type BinlogFetchRequest struct {
	Role string `json:"role"`
}

// Binlog answers BinlogFetch.
type Binlog struct {
	File     string `json:"file"`
	Position uint64 `json:"position"`

	GTIDBinlogPos   string `json:"gtidBinlogPos,omitempty"`
	GTIDBinlogState string `json:"gtidBinlogState,omitempty"`
	GTIDSlavePos    string `json:"gtidSlavePos,omitempty"`
	GTIDIOPos       string `json:"gtidIoPos,omitempty"`
}

// StateFetchRequest asks an agent for the whole state of its server.
type StateFetchRequest struct {
	Reach Datasource `json:"reach,omitzero"` // the agent also logs in to this server as replication would
}

// AgentState answers StateFetch and every order of a switch. It describes the server after the order.
type AgentState struct {
	Address     string  `json:"address"`
	Incarnation string  `json:"incarnation"`
	ServerID    string  `json:"serverId"`
	Version     string  `json:"version"`
	ReadOnly    bool    `json:"readOnly"`
	Role        string  `json:"role"` // primary, replica or none
	Source      string  `json:"source,omitempty"`
	IORunning   string  `json:"ioRunning,omitempty"`
	SQLRunning  string  `json:"sqlRunning,omitempty"`
	LagSeconds  int64   `json:"lagSeconds"` // -1 when unknown
	Error       string  `json:"error,omitempty"`
	Prepared    uint64  `json:"prepared,omitempty"` // generation
	Stamp       Stamp   `json:"stamp"`
	Binlog      *Binlog `json:"binlog,omitempty"`
	SemiSync    string  `json:"semiSync,omitempty"`
	Alarm       string  `json:"alarm,omitempty"`
	Unfit       string  `json:"unfit,omitempty"` // why the server cannot become the primary in any switch

	// Alive means that the server answers. Dead means that its process is confirmed gone. At most one is true.
	// Both are false when the server hangs or the agent does not know.
	Alive     bool   `json:"mysqldAlive,omitempty"`
	Dead      bool   `json:"dead,omitempty"`
	Receiving bool   `json:"receiving,omitempty"` // the IO thread runs or may restart automatically
	Outside   bool   `json:"outside,omitempty"`   // after StopReceivingDatasource: the server does not replicate, and Binlog covers all its data
	Received  string `json:"received,omitempty"`  // GTID position up to which events are in the relay log
	Applied   string `json:"applied,omitempty"`   // GTID position up to which they are executed

	// Filters are read after a failover's order has stopped the replica's receiver, or has waited for its applier (R38).
	Filters *FilterReading `json:"filters,omitempty"`

	// As in the heartbeat (R27).
	HighWater string `json:"highWater,omitempty"`
	Forgot    bool   `json:"forgot,omitempty"`

	HostCrashed bool `json:"hostCrashed,omitempty"` // as in the heartbeat (R36)
	Empty       bool `json:"empty,omitempty"`       // as in the heartbeat (R42)

	Commits *Commits `json:"commits,omitempty"` // nil from an older agent

	Unreached string `json:"unreached,omitempty"` // why the login of StateFetchRequest.Reach failed

	// As in the heartbeat.
	Flavor     string `json:"flavor,omitempty"`
	ServerUUID string `json:"serverUuid,omitempty"`
	GTIDPurged string `json:"gtidPurged,omitempty"`
	ClosedLog  string `json:"closedLog,omitempty"`

	Following bool `json:"following,omitempty"` // as in SiteReport
}

// Commits shows whether the commits of a primary can end.
type Commits struct {
	NeedReplica  bool   `json:"needReplica"`  // each waits for a replica's acknowledgement
	Replicas     uint64 `json:"replicas"`     // semi-sync replicas that are connected
	Waiting      uint64 `json:"waiting"`      // sessions that wait now
	Acknowledged uint64 `json:"acknowledged"` // commits, since the server's start
}
