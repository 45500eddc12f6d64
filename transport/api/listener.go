package api

// Requests about the ports and targets of transfers. Only the leader knows their states, and keeps them in memory.
const (
	// ListenerReport (ListenerReportRequest, no data) is a node's news of its own ports, of its clients' ports and targets, and of its links to other nodes.
	// Conflict means that the leader lacks the report before this one. The node then starts again with everything.
	ListenerReport = "ListenerReport"
	ListenerList   = "ListenerList" // ListenerListRequest, ListenerListAnswer; from an operator
)

// MaxListeners is the most entries in each list of a report, and the most transfers in one [ListenerListRequest].
const MaxListeners = 500

// Statuses of a listener.
const (
	ListenerOpen    = "listening"
	ListenerFailed  = "failed"  // the listener keeps trying
	ListenerOffline = "offline" // the listening client is not logged in, or no node is online
	ListenerUnknown = "unknown" // no report has arrived; an older client or node sends none
)

// Statuses of a transfer's target. Nobody dials the target for them.
const (
	TargetOnline    = "online"    // the target client is logged in, and has not objected
	TargetForbidden = "forbidden" // the target client's allow-list excludes the target
	TargetOffline   = "offline"
	TargetUnknown   = "unknown" // no report has arrived; an older node sends none
)

// TargetState is what a target client has said about a transfer's target.
type TargetState struct {
	Transfer  string `json:"transfer"`
	Created   uint64 `json:"created"` // the transfer's Index
	Epoch     uint64 `json:"epoch"`   // of the target client's login
	Forbidden bool   `json:"forbidden,omitempty"`
}

// UnreachableNode is a registration whose address the reporting node has dialled in vain.
type UnreachableNode struct {
	NodeRef
	Error string `json:"error"`
}

// ListenerState is what became of one attempt to open a transfer's port.
type ListenerState struct {
	Transfer string `json:"transfer"`
	Created  uint64 `json:"created"`           // the transfer's Index
	Epoch    uint64 `json:"epoch,omitempty"`   // of the listening client's login; 0: the node itself listens
	Address  string `json:"address,omitempty"` // the open port
	Error    string `json:"error,omitempty"`   // why the port is not open
}

// ListenerReportRequest has the states that changed since the node's last report. It may have none.
type ListenerReportRequest struct {
	NodeRef
	Number  uint64          `json:"number"` // counts the reports; 0 replaces all earlier ones
	States  []ListenerState `json:"states,omitempty"`
	Targets []TargetState   `json:"targets,omitempty"`
	// Unreachable is complete in each report.
	Unreachable []UnreachableNode `json:"unreachable,omitempty"`
}

// ListenerListRequest names transfers.
type ListenerListRequest struct {
	Transfers []string `json:"transfers"`
}

// ListenerListAnswer has the states by transfer. It lacks transfers that are gone.
type ListenerListAnswer struct {
	Listeners map[string][]Listener `json:"listeners"`         // lacks the transfers that are served by host name
	Targets   map[string]string     `json:"targets,omitempty"` // statuses; an older keeper sends none
}

// Listener is a transfer's port at its listening client, or at one node.
type Listener struct {
	NodeID  string `json:"nodeId,omitempty"` // set if the node itself listens
	Status  string `json:"status"`
	Address string `json:"address,omitempty"` // with the port that the kernel has chosen for port 0
	Error   string `json:"error,omitempty"`
}
