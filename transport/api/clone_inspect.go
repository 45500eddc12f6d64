package api

import "encoding/json"

// Requests from the leader to an agent, which tell whether a clone would work after a rewind. Both are read-only, and
// answer with a [CloneInspection]. Only agents with AgentTasks.InspectsClones serve them.
const (
	DonorInspect     = "DonorInspect"
	RecipientInspect = "RecipientInspect"
)

// RecipientInspectRequest describes the clone that an agent's server would receive.
type RecipientInspectRequest struct {
	Donor Peer            `json:"donor"`
	Bytes int64           `json:"bytes,omitempty"` // of the copy; 0: as many as the recipient's present data
	Offer json.RawMessage `json:"offer,omitempty"` // from the donor's CloneInspection
}

// CloneInspection is what one end of a clone has found.
type CloneInspection struct {
	Obstacle string `json:"obstacle,omitempty"` // why the clone would fail; empty: nothing was found

	// Of a donor.
	InData bool            `json:"inData,omitempty"` // the obstacle is in the restored data, so no repair of a host removes it
	Bytes  int64           `json:"bytes,omitempty"`  // of the restored data; 0: nothing is restored yet
	Offer  json.RawMessage `json:"offer,omitempty"`  // the server's release and data format, which only agents read
}
