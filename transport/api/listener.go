package api

// Requests about the ports of transfers. Only the leader knows their states, and keeps them in memory.
const (
	// ListenerReport (ListenerReportRequest, no data) is a node's news of its own ports and of its clients' ports.
	// Conflict means that the leader lacks the report before this one. The node then starts again with everything.
	ListenerReport = "ListenerReport"
	ListenerList   = "ListenerList" // ListenerListRequest, ListenerListAnswer; from an operator
)

// MaxListeners is the most states in one report, and the most transfers in one [ListenerListRequest].
const MaxListeners = 500

// Statuses of a listener.
const (
	ListenerOpen    = "listening"
	ListenerFailed  = "failed"  // the listener keeps trying
	ListenerOffline = "offline" // the listening client is not logged in, or no node is online
	ListenerUnknown = "unknown" // no report has arrived; an older client or node sends none
)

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
	Number uint64          `json:"number"` // counts the reports; 0 replaces all earlier ones
	States []ListenerState `json:"states,omitempty"`
}

// ListenerListRequest names transfers.
type ListenerListRequest struct {
	Transfers []string `json:"transfers"`
}

// ListenerListAnswer has the listeners by transfer. It lacks transfers that are gone, and those that are served by host name.
type ListenerListAnswer struct {
	Listeners map[string][]Listener `json:"listeners"`
}

// Listener is a transfer's port at its listening client, or at one node.
type Listener struct {
	NodeID  string `json:"nodeId,omitempty"` // set if the node itself listens
	Status  string `json:"status"`
	Address string `json:"address,omitempty"` // with the port that the kernel has chosen for port 0
	Error   string `json:"error,omitempty"`
}
