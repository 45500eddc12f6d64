package api

// RewindInspect asks an agent what a restore would do. It is read-only, and answers with a [RewindPreview].
const RewindInspect = "RewindInspect"

// Orders from the leader to the agent whose server is rewound. The agent answers at once, with an empty body, and reports
// the work in its heartbeats as a task of the kind TaskRewind. An order whose work runs or is done changes nothing, so every
// leader repeats the order of the recorded state until the report shows its result.
const (
	RewindRestore = "RewindRestore" // restore beside the serving server; ends in the phase RewindRestored
	RewindArchive = "RewindArchive" // archive the fenced server to its last transaction; ends in RewindArchived
	RewindSwap    = "RewindSwap"    // restart the server read-only on the restored data; ends in RewindSwapped
	RewindCommit  = "RewindCommit"  // make the restored data the group's history; ends the task as TaskDone
	RewindCancel  = "RewindCancel"  // bring the old data back; ends the task as TaskCancelled
)

// TaskRewind is the kind of a rewind's report.
const TaskRewind = "rewind"

// The phases in which an agent's running rewind waits for the next order. Other phases are text for the operator.
const (
	RewindRestored = "restored" // the report has the restored Position
	RewindArchived = "archived"
	RewindSwapped  = "swapped" // the report has the old data's Location
)

// RewindRestoreRequest is the body of RewindRestore, and without ID of RewindInspect.
type RewindRestoreRequest struct {
	ID        string       `json:"id,omitempty"`
	HostGroup string       `json:"hostGroup"`
	Target    RewindTarget `json:"target"`
	KeyRef    string       `json:"keyRef,omitempty"` // see RewindStartRequest; empty: the agent's own key
	PlanID    string       `json:"planId,omitempty"` // see RewindStartRequest
}

// RewindPreview is what the archive says about a target.
type RewindPreview struct {
	Backup       string `json:"backup"`       // id of the full backup
	Bytes        int64  `json:"bytes"`        // of that backup
	Position     string `json:"position"`     // of the restored data
	Transactions int64  `json:"transactions"` // that are replayed
	// LastMS is the time of the last replayed transaction, in unix milliseconds. 0: none is replayed.
	LastMS   int64    `json:"lastMs,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// Pending says what the agent is still doing for a request with a PlanID. The other fields are empty then.
	Pending string `json:"pending,omitempty"`
}

// RewindOrder is the body of RewindArchive, RewindSwap, RewindCommit and RewindCancel.
type RewindOrder struct {
	ID        string `json:"id"`
	HostGroup string `json:"hostGroup"`
	// Stamp is the group's. An agent that has seen a higher stamp refuses RewindArchive and RewindSwap (R8).
	Stamp Stamp `json:"stamp"`
	// Past is the last GTID position of the old history. RewindArchive reaches it. RewindCommit continues the GTIDs far beyond it.
	Past string `json:"past,omitempty"`
}

// History says which servers have the data of a host group's present history (R31). Grants carry it. Agents store it and
// repeat it in their heartbeats, so that keepers with an older state learn it again.
type History struct {
	Rewound   uint64   `json:"rewound"`             // generation of the last committed rewind
	Abandoned []string `json:"abandoned,omitempty"` // addresses of the servers that were not rebuilt since
}
