package api

// SnapshotSave is a request from an operator to a keeper.
const SnapshotSave = "SnapshotSave"

// SnapshotSaveRequest asks the leader for a snapshot of the state. The answer is a stream: a SnapshotSaved
// in JSON, then the snapshot in package fsm's format. A keeper that is already sending a snapshot answers
// Busy.
type SnapshotSaveRequest struct {
	// OnlyReferences refuses a state with a literal password, which only a keeper with --dev accepts.
	OnlyReferences bool `json:"onlyReferences,omitempty"`
}

// SnapshotSaved identifies the state in a snapshot.
type SnapshotSaved struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Hash  string `json:"hash"` // of the state, hex
}
