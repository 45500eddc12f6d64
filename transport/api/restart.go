package api

// GroupReopen is a request from an operator to a keeper.
const GroupReopen = "GroupReopen"

// GroupReopenRequest lets a restarted primary open for writes although replicas have, or may have, more (R29).
type GroupReopenRequest struct {
	HostGroup string `json:"hostGroup"`
	Reason    string `json:"reason"`
	// RenewsUUID says that the caller acts on GroupReopenAnswer.NeedsUUID.
	RenewsUUID bool `json:"renewsUuid,omitempty"`
}

// GroupReopenAnswer says what the group gives up.
type GroupReopenAnswer struct {
	GivenUp string `json:"givenUp"`
	// NeedsUUID is the address of a MySQL primary that stays closed until RepairUUID and another request.
	NeedsUUID string `json:"needsUuid,omitempty"`
}

// Restart describes a server process that the keepers have not admitted as the primary yet (R29).
type Restart struct {
	AtStart string `json:"atStart"` // GTID position with which the process started, before any privileged write
	// Before is the previous process's last position. It is empty unless this agent process saw that process.
	Before     string `json:"before,omitempty"`
	SyncBinlog bool   `json:"syncBinlog,omitempty"` // the binary log survives a power loss
	Unread     bool   `json:"unread,omitempty"`     // AtStart is not known yet
	Rewound    bool   `json:"rewound,omitempty"`    // the data files are older than the binary log, so no position is true
}

// Admission is the keepers' verdict on the primary's server process (R29). Older keepers send none.
type Admission struct {
	// Started names the process that may open for writes. 0 means that the keepers vouch for none now.
	Started int64 `json:"started,omitempty"`
	// Skip means that some replica may have transactions under the next GTIDs. Before it opens, the server must skip far
	// past its own position and the position Past.
	Skip bool   `json:"skip,omitempty"`
	Past string `json:"past,omitempty"`
	// An operator has given up the transactions after the position Kept, up to Waived. A replica that has them is errant.
	Kept   string `json:"kept,omitempty"`
	Waived string `json:"waived,omitempty"`
	// Behind means that the primary lacks what replicas have received. Replicas take nothing from it.
	Behind bool `json:"behind,omitempty"`
}
