package api

// Orders from the leader to an agent.
const (
	PreflightDatasource     = "PreflightDatasource"
	PrepareDatasource       = "PrepareDatasource"
	FenceDatasource         = "FenceDatasource"
	WaitPosition            = "WaitPosition"
	PromoteDatasource       = "PromoteDatasource"
	FollowDatasource        = "FollowDatasource"
	RestoreDatasource       = "RestoreDatasource"
	ParkDatasource          = "ParkDatasource"          // planned switch only
	StopReceivingDatasource = "StopReceivingDatasource" // failover only
	DrainDatasource         = "DrainDatasource"         // failover only
	SupplyDatasource        = "SupplyDatasource"        // failover only
	CatchUpDatasource       = "CatchUpDatasource"       // failover only
	ResumeDatasource        = "ResumeDatasource"
)

// Check is one rule of a preflight with its input and verdict.
type Check struct {
	Rule   string `json:"rule"`
	OK     bool   `json:"ok"`
	Input  string `json:"input"`
	Detail string `json:"detail,omitempty"`
}

// PreflightDatasourceRequest asks an agent to check its server as the old primary or as the candidate.
type PreflightDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Role      string     `json:"role"`    // BinlogMaster or BinlogSlave
	Primary   Datasource `json:"primary"` // the source that the candidate must have
	MaxLagMS  int64      `json:"maxLagMs,omitempty"`
	// Peers are the identities of the group's other servers, by address.
	Peers map[string]string `json:"peers,omitempty"`
	// PrimaryVersion is for the candidate, CandidateState for the primary: the
	// candidate's gtid_binlog_state, read before the primary's own.
	PrimaryVersion string `json:"primaryVersion,omitempty"`
	CandidateState string `json:"candidateState,omitempty"`
}

// PreflightAnswer answers PreflightDatasource.
type PreflightAnswer struct {
	State   AgentState  `json:"state"`
	Checks  []Check     `json:"checks"`
	Clients *ClientView `json:"clients,omitempty"` // what clients depend on
}

// PrepareDatasourceRequest readies the candidate (R13). The answer's state has
// its incarnation.
type PrepareDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Candidate Datasource `json:"candidate"`
	LeaseMS   int64      `json:"leaseMs,omitempty"` // the keepers' lease; an agent that lost its memory first waits out any promise it may have made (R16)
}

// FenceDatasourceRequest makes the old primary read-only within BoundMS. The
// answer's state confirms it: ReadOnly, or Dead with the promise that the server
// comes up read-only.
type FenceDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Primary   Datasource `json:"primary"`
	BoundMS   int64      `json:"boundMs"`
	// Kill is set in a failover: the agent kills a server that is not read-only within BoundMS. A planned
	// switch rolls back instead.
	Kill bool `json:"kill,omitempty"`
	// Lossless says that the failover stops every semi-sync replica if the fence is not confirmed. Despite Kill, the agent then
	// leaves a server whose commits need a replica to the end of its lease (R43).
	Lossless bool `json:"lossless,omitempty"`

	// Drain makes a standby's primary apply the whole relay log of its source before the position is read.
	Drain bool `json:"drain,omitempty"`
}

// WaitPositionRequest waits until the server has applied GTID.
type WaitPositionRequest struct {
	HostGroup string     `json:"hostGroup"`
	Candidate Datasource `json:"candidate"`
	GTID      string     `json:"gtid"`  // the old primary's gtid_binlog_pos
	State     string     `json:"state"` // its gtid_binlog_state, for the superset test
	TimeoutMS int64      `json:"timeoutMs"`
	// Unblock is set in a failover: the agent kills sessions whose locks block the applier.
	Unblock bool `json:"unblock,omitempty"`
}

// PromoteDatasourceRequest tells the new primary that the commit happened.
type PromoteDatasourceRequest struct {
	HostGroup  string     `json:"hostGroup"`
	Primary    Datasource `json:"primary"`
	ReplicaSet []string   `json:"replicaSet"` // the recorded replicas (R17), and the version of their record

	ReplicaVersion uint64 `json:"replicaVersion,omitempty"`
	Reign          uint64 `json:"reign,omitempty"` // that begins with the commit (R27)

	Site SiteRole `json:"site,omitzero"` // as committed
}

// FollowDatasourceRequest makes the server a replica of Primary.
type FollowDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Replica   Datasource `json:"replica"`
	Primary   Datasource `json:"primary"`
	// Acknowledge means that the replica is recorded and may acknowledge (R20).
	Acknowledge bool   `json:"acknowledge,omitempty"`
	Reign       uint64 `json:"reign,omitempty"` // that began with the commit (R27)
}

// ParkDatasourceRequest makes a replica apply its relay log, and then receive from Candidate without applying.
// FollowDatasource then only starts the SQL thread. ResumeDatasource returns the replica to the old primary.
type ParkDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Replica   Datasource `json:"replica"`
	Candidate Datasource `json:"candidate"`
}

// RestoreDatasourceRequest makes the old primary writable again in a rollback. The agent obeys only in the
// step rolling-back of the same generation.
type RestoreDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Primary   Datasource `json:"primary"`
}

// StopReceivingDatasourceRequest keeps the IO thread stopped until FollowDatasource or ResumeDatasource
// (R19). The answer has Receiving false. Received and Applied are read after the stop.
type StopReceivingDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Primary   Datasource `json:"primary"` // the source to stop receiving from
}

// DrainDatasourceRequest applies everything that was received. The answer's
// state has Applied equal to Received.
type DrainDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Candidate Datasource `json:"candidate"`
	TimeoutMS int64      `json:"timeoutMs"`
}

// SupplyDatasourceRequest makes a replica apply everything that it received, so that the candidate can fetch it from
// there. The agent refuses if the server is filtered or errant. The answer's state has Applied equal to Received.
type SupplyDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Source    Datasource `json:"source"`
	TimeoutMS int64      `json:"timeoutMs"`
}

// CatchUpDatasourceRequest makes the prepared candidate apply its relay log, and then replicate from Source up to GTID,
// without acknowledging. The answer's state has Receiving false. After an error the server may still receive from Source.
type CatchUpDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Candidate Datasource `json:"candidate"`
	Source    Datasource `json:"source"`
	GTID      string     `json:"gtid"`
	TimeoutMS int64      `json:"timeoutMs"`
}

// ResumeDatasourceRequest restarts replication from the primary after a switch was rolled back.
type ResumeDatasourceRequest struct {
	HostGroup string     `json:"hostGroup"`
	Primary   Datasource `json:"primary"`
}
