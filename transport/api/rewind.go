package api

// Requests from an operator to a keeper. All but RewindPlan answer with a [Rewind].
const (
	RewindPlan  = "RewindPlan" // read-only; takes a RewindStartRequest
	RewindStart = "RewindStart"
	RewindShow  = "RewindShow" // read-only
	RewindAbort = "RewindAbort"
)

// ApartAbandoned is the reason to be apart of a server whose data belongs to the history that a rewind gave up (R31).
const ApartAbandoned = "abandoned"

// RewindTarget is the point that a host group returns to. It has one of ToTime, ToGTID and BeforeGTID.
type RewindTarget struct {
	ToTime     string `json:"toTime,omitempty"` // RFC 3339
	ToGTID     string `json:"toGtid,omitempty"`
	BeforeGTID string `json:"beforeGtid,omitempty"`
	Backup     string `json:"backup,omitempty"` // the full backup to start from; default: the newest that fits
	AsOf       string `json:"asOf,omitempty"`   // RFC 3339; what the group archived later is ignored
}

// RewindStartRequest rewinds a host group.
type RewindStartRequest struct {
	HostGroup string       `json:"hostGroup"`
	Target    RewindTarget `json:"target"`
	// Address is the server that is restored. The default is the primary. Another server is allowed only while the group has
	// no other server of its present history.
	Address string `json:"address,omitempty"`
	// KeyRef refers to the key of an encrypted storage, as ${file:PATH} or ${env:NAME}. The agent resolves it on its own host.
	KeyRef string `json:"keyRef,omitempty"`
	// PlanID lets RewindPlan take longer than one call. While the answer has Pending, the caller repeats the request with the same id.
	PlanID string `json:"planId,omitempty"`
}

// RewindPlanAnswer says what a rewind would do.
type RewindPlanAnswer struct {
	RewindPreview
	HostGroup string         `json:"hostGroup"`
	Address   string         `json:"address"`            // the server that is restored, and is the primary afterwards
	Now       string         `json:"now,omitempty"`      // the primary's GTID position
	Waits     bool           `json:"waits,omitempty"`    // writes stay closed until a rebuilt replica acknowledges
	Replicas  []RewindServer `json:"replicas,omitempty"` // the other servers
	// ClosedMS estimates how long writes are closed, and ClosedBasis says from what. An older keeper gives neither.
	ClosedMS    int64  `json:"closedMs,omitempty"`
	ClosedBasis string `json:"closedBasis,omitempty"`
}

// RewindServer is a server of the abandoned history.
type RewindServer struct {
	Address string      `json:"address"`
	Waits   string      `json:"waits,omitempty"` // why the keepers do not rebuild it now
	Clone   *TaskReport `json:"clone,omitempty"` // the running rebuild
}

// RewindRef names the last rewind of a host group.
type RewindRef struct {
	HostGroup string `json:"hostGroup"`
	Reason    string `json:"reason,omitempty"` // of an abort
}

// Rewind is the record of a rewind, with its progress.
type Rewind struct {
	ID         string       `json:"id"`
	HostGroup  string       `json:"hostGroup"`
	Address    string       `json:"address"`
	Target     RewindTarget `json:"target"`
	By         string       `json:"by"`
	State      string       `json:"state"`
	Open       bool         `json:"open"`
	Committed  bool         `json:"committed"`
	WritesOpen bool         `json:"writesOpen"`
	Generation uint64       `json:"generation,omitempty"`
	StartedMS  int64        `json:"startedMs"` // unix milliseconds
	SinceMS    int64        `json:"sinceMs"`   // of the state

	Copy string `json:"copy,omitempty"` // clone, backup or dump, if the rewind copies a standby's source and has no Target

	Position  string `json:"position,omitempty"`  // of the restored data
	Abandoned string `json:"abandoned,omitempty"` // the last position of the abandoned history
	OldData   string `json:"oldData,omitempty"`   // the directory on the host of Address
	Notes     string `json:"notes,omitempty"`     // what the operator should know about the restored data
	Error     string `json:"failure,omitempty"`

	Progress *TaskReport    `json:"progress,omitempty"` // of the restore, or of the full backup
	Waits    string         `json:"waits,omitempty"`    // what keeps the rewind in its state
	Replicas []RewindServer `json:"replicas,omitempty"` // the servers that are not rebuilt yet
}
