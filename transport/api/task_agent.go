package api

// Orders from the leader to an agent. The agent answers at once, with an empty body, and reports the work in
// its heartbeats. A repeated order with the same ID starts nothing.
const (
	CloneDatasource  = "CloneDatasource"
	CancelClone      = "CancelClone"
	BackupDatasource = "BackupDatasource"
)

// Requests from an agent to the leader.
const (
	ClonePermit = "ClonePermit"
	DonorPermit = "DonorPermit" // read-only
	BinlogNeeds = "BinlogNeeds" // read-only
)

// ReportedOutcomes is how many finished tasks of each kind a heartbeat repeats at most.
const ReportedOutcomes = 3

// AgentTasks is the part of an agent's heartbeat about clones and backups.
type AgentTasks struct {
	CanClone  bool `json:"canClone,omitempty"`  // the agent is set up to replace its server's data
	CanDonate bool `json:"canDonate,omitempty"` // the agent is set up to be a donor
	CanBackup bool `json:"canBackup,omitempty"` // the agent is set up for full backups
	// CanRestart means that the agent obeys RestartDatasource.
	CanRestart bool `json:"canRestart,omitempty"`
	// CanRepair means that the agent obeys RepairDatasource and Grant.ClosedForClone.
	CanRepair bool `json:"canRepair,omitempty"`
	// CanRewind means that the agent is set up to obey RewindRestore and the orders after it.
	CanRewind bool `json:"canRewind,omitempty"`
	// CanCompare means that the agent obeys CompareDatasource.
	CanCompare bool `json:"canCompare,omitempty"`
	// CanCompareRecent means that it also answers RecentTablesFetch, and knows CompareRequest.Recent.
	CanCompareRecent bool `json:"canCompareRecent,omitempty"`
	// InspectsClones means that the agent answers DonorInspect and RecipientInspect.
	InspectsClones bool `json:"inspectsClones,omitempty"`
	// CanDeleteFirst means that the agent obeys CloneDatasourceRequest.DeleteFirst.
	CanDeleteFirst bool `json:"canDeleteFirst,omitempty"`
	// Deleted means that a clone has deleted the server's data to make room, and that no clone has succeeded since.
	Deleted bool `json:"deleted,omitempty"`
	// Rebuild says why the server cannot rejoin without a clone: it is errant, or the binary logs that it needs
	// were purged. Unsaved means that the agent has no copy of the errant transactions.
	Rebuild string `json:"rebuild,omitempty"`
	Unsaved bool   `json:"unsaved,omitempty"`
	// Reports lists the running tasks and the last outcomes, oldest first.
	Reports []TaskReport `json:"reports,omitempty"`
}

// CloneDatasourceRequest orders a recipient's agent to start a clone. The order is no permit: see
// [ClonePermitRequest].
type CloneDatasourceRequest struct {
	ID        string `json:"id"`
	HostGroup string `json:"hostGroup"`
	Donor     Peer   `json:"donor"`
	Force     bool   `json:"force,omitempty"`
	Urgent    bool   `json:"urgent,omitempty"` // a rewind keeps writes closed until this clone ends, so it is not throttled
	// DeleteFirst says whether a server without room for two copies may delete its own. Empty: only MySQL does.
	DeleteFirst string `json:"deleteFirst,omitempty"`
}

// The values of CloneDatasourceRequest.DeleteFirst.
const (
	DeleteAllowed     = "allowed"      // an operator has said so
	DeleteIfRedundant = "if-redundant" // it needs a permit with ClonePermitRequest.Deletes
)

// CancelCloneRequest orders an agent to give up a clone and keep the old data.
type CancelCloneRequest struct {
	ID string `json:"id"`
}

// BackupDatasourceRequest orders an agent to start a full backup.
type BackupDatasourceRequest struct {
	ID        string `json:"id"`
	HostGroup string `json:"hostGroup"`
}

// ClonePermitRequest asks whether the caller's server may lose its data (R27). An agent asks before a clone
// changes anything, and again with Swap just before it stops the server. The request is safe to repeat.
type ClonePermitRequest struct {
	ID       string `json:"id"`
	Donor    string `json:"donor,omitempty"`    // a datasource's address; default: the keepers choose
	External bool   `json:"external,omitempty"` // the donor is outside the group
	Swap     bool   `json:"swap,omitempty"`
	// Deletes, with Swap, asks to delete the data before there is a copy. Position has the GTIDs of that data.
	Deletes  bool   `json:"deletes,omitempty"`
	Position string `json:"position,omitempty"`
}

// ClonePermitAnswer permits a clone. The permit is void once the agent has seen a stamp above Stamp.
// The answer is empty for a server outside every host group.
type ClonePermitAnswer struct {
	Donor   Peer       `json:"donor,omitzero"` // absent with External or Swap
	Primary Datasource `json:"primary,omitzero"`
	Stamp   Stamp      `json:"stamp,omitzero"`
}

// DonorPermitRequest asks whether the keepers have chosen the caller's server as the donor of a clone. An empty answer says yes.
type DonorPermitRequest struct {
	ID        string `json:"id"`
	Recipient string `json:"recipient"` // the datasource that the recipient's certificate names
}

// BinlogNeedsRequest asks which binary logs the other servers of the caller's host group may still need.
type BinlogNeedsRequest struct{}

// BinlogNeedsAnswer lists every other datasource of the group, connected or not.
type BinlogNeedsAnswer struct {
	Needs []BinlogNeed `json:"needs"`
}

// BinlogNeed says that a datasource needs every transaction after Position.
type BinlogNeed struct {
	Address  string `json:"address"`
	Position string `json:"position,omitempty"` // applied GTID position
	Unknown  string `json:"unknown,omitempty"`  // why there is no position; nothing may be purged then
}
