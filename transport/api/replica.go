package api

import "cmp"

// ReplicaDrop is a request from an operator to a keeper.
const ReplicaDrop = "ReplicaDrop"

// States of a recorded replica (R17, R20).
const (
	ReplicaJoining = "joining" // may acknowledge, but cannot be promoted yet
	ReplicaMember  = "member"
	ReplicaLeaving = "leaving" // must stop acknowledging, and has not confirmed that yet
)

// Moment is a position in the keepers' log. An agent that acted on a Moment knows every earlier change of
// the replica record.
type Moment struct {
	Epoch uint64 `json:"epoch"` // a restore raises the epoch and restarts the indexes
	Index uint64 `json:"index"`
}

// Compare is -1, 0 or 1.
func (m Moment) Compare(o Moment) int {
	return cmp.Or(cmp.Compare(m.Epoch, o.Epoch), cmp.Compare(m.Index, o.Index))
}

// SemiSync is a server's semi-synchronous replication state after its agent acted on Acted.
type SemiSync struct {
	Managed bool   `json:"managed"`          // the agent manages semi-sync
	Known   bool   `json:"known"`            // the server answers; otherwise the fields below are unknown
	Acted   Moment `json:"acted,omitzero"`   // newest heartbeat answer that the agent fully applied
	Source  bool   `json:"source"`           // commits wait for an acknowledgement
	Clients int    `json:"clients"`          // replicas that are connected and acknowledge
	Waiting int    `json:"waiting"`          // sessions whose commits wait now
	WaitMS  int64  `json:"waitMs,omitempty"` // how long sessions have waited without any acknowledgement
	// Replica means that the server acknowledges whenever it receives. False is a confirmation: the agent turns
	// acknowledgements on again only for a newer grant.
	Replica bool `json:"replica"`
	// Absent lists the replicas in Grant.Lost that are not connected to this primary. Each value is the GTID
	// position up to which the replica may have acknowledged.
	Absent map[string]string `json:"absent,omitempty"`
	// WasOff means that the heartbeat's Released is due to semi-sync being off in a group that is not degraded. StillOff means that
	// it was off at the agent's last look, so that no position covers the released commits yet (R37).
	WasOff   bool `json:"wasOff,omitempty"`
	StillOff bool `json:"stillOff,omitempty"`
}

// Acknowledgers compares the sessions that acknowledge a primary's commits with the record (R28).
type Acknowledgers struct {
	// Surplus is the number of acknowledging sessions minus the number of the recorded replicas' sessions.
	Surplus    int          `json:"surplus"`
	Recorded   []string     `json:"recorded,omitempty"`   // the server_id of each session of a recorded replica
	Unrecorded []Datasource `json:"unrecorded,omitempty"` // the other sessions that read the binary log
	Position   string       `json:"position"`             // of the primary, read after the sessions
}

// ReplicaDropRequest forcibly removes a replica from its group's record, without confirmation that it
// stopped acknowledging. Writes that only this replica acknowledged lose their protection.
type ReplicaDropRequest struct {
	HostGroup string `json:"hostGroup"`
	Address   string `json:"address"`
	Reason    string `json:"reason"`
}

// ReplicaDropAnswer lists the GTIDs that only the dropped replica was known to have received. An older
// keeper sends an empty answer.
type ReplicaDropAnswer struct {
	GivenUp string `json:"givenUp,omitempty"`
}

// Degraded says since when commits of a group wait for no acknowledgement, and why.
type Degraded struct {
	SinceMS   int64  `json:"sinceMs"` // unix milliseconds
	Why       string `json:"why"`
	By        string `json:"by"`
	Restoring bool   `json:"restoring,omitempty"` // commits are about to wait again
	Alone     bool   `json:"alone,omitempty"`     // under write_alone: no replica is promoted until one has caught up
}
