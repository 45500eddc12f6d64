package api

// ServerRepair is an operator's request to a keeper, which passes it on to the server's agent as RepairDatasource.
// Both take a [RepairRequest], answer with a [RepairAnswer], and are safe to repeat.
const (
	ServerRepair     = "ServerRepair"
	RepairDatasource = "RepairDatasource"
)

// Kinds of a repair.
const (
	RepairRebuilt = "rebuilt"         // an operator has replaced the data, so past filters and a failed clone no longer count
	RepairTLS     = "replication-tls" // forget the TLS settings that the server last replicated with
	RepairOldData = "old-data"        // delete the data that clones and rewinds have replaced
	RepairUUID    = "uuid"            // restart a MySQL server under a new server_uuid
)

// RepairCreate lets the empty primary of a new host group open (R42). It leaves a primary with data as it is. The error is
// NotReady until every server of the group answers, and TaskRefused if the group is not new.
const RepairCreate = "create"

// NewUUIDRestart begins the id of a RestartDatasource that gives the server a new server_uuid. The keepers send that order
// for RepairUUID.
const NewUUIDRestart = "new-uuid-"

// RepairRequest asks for one repair of what an agent keeps on its host.
type RepairRequest struct {
	ID      string `json:"id"` // chosen by the caller, so that a retry restarts nothing
	Address string `json:"address"`
	Kind    string `json:"kind"`
	// Position is for RepairCreate, from a keeper to an agent. Without it the server only logs its first transaction. With
	// it, a server that stands exactly there stops being empty.
	Position string `json:"position,omitempty"`
}

// RepairAnswer says what a repair did.
type RepairAnswer struct {
	Done    string `json:"done"`
	Restart string `json:"restart,omitempty"` // the id under which the agent reports the server's restart

	Position string `json:"position,omitempty"` // from an agent, after RepairCreate
}
