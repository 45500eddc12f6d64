package api

import "time"

// Requests from an operator to a keeper.
const (
	SwitchStart  = "SwitchStart"
	SwitchDryRun = "SwitchDryRun" // takes a SwitchStartRequest
	SwitchList   = "SwitchList"
	SwitchShow   = "SwitchShow"
	SwitchAbort  = "SwitchAbort"
	SwitchAck    = "SwitchAck"
)

// ClusterDatasourcesSwitch is a request from a proxy or an operator to a keeper.
const ClusterDatasourcesSwitch = "ClusterDatasourcesSwitch"

// SwitchStartRequest asks for a switch. The answer comes when it is accepted;
// its progress is in SwitchShow.
type SwitchStartRequest struct {
	HostGroup string `json:"hostGroup"`
	FromIndex *int   `json:"fromIndex,omitempty"` // expected index of the current primary
	ToIndex   int    `json:"toIndex"`             // AnyIndex: the keeper chooses (in a failover or a dry run)
	Reason    string `json:"reason"`
	// Kind is KindPlanned (also when empty) or KindFailover. A failover supersedes
	// an open switch that has passed its commit point (R23).
	Kind string `json:"kind,omitempty"`
	// Policy overrides the group's, for this failover.
	Policy string `json:"policy,omitempty"`
	// AcceptDifferences lets a planned switch proceed although clients will find the new primary different.
	AcceptDifferences bool `json:"acceptDifferences,omitempty"`
	// CloseLockHolders makes a planned switch close the holders of GET_LOCK that outlast its drain, instead of rolling back.
	CloseLockHolders bool `json:"closeLockHolders,omitempty"`
}

// SwitchRef names a switch.
type SwitchRef struct {
	ID     string `json:"id"`
	Reason string `json:"reason,omitempty"` // of an abort or an acknowledgement
}

// SwitchListRequest lists switches, newest first.
type SwitchListRequest struct {
	HostGroup string `json:"hostGroup,omitempty"`
	Page
}

// SwitchListAnswer answers SwitchList.
type SwitchListAnswer struct {
	Switches []Switch `json:"switches"`
	Next     string   `json:"next,omitempty"`
}

// Switch is a switch's record.
type Switch struct {
	ID          string       `json:"id"`
	HostGroup   string       `json:"hostGroup"`
	Cluster     string       `json:"cluster"`
	Kind        string       `json:"kind"` // planned or failover
	FromIndex   int          `json:"fromIndex"`
	ToIndex     int          `json:"toIndex"`
	From        string       `json:"from"` // address
	To          string       `json:"to"`
	Reason      string       `json:"reason"`
	RequestedBy string       `json:"requestedBy"`
	State       string       `json:"state"`
	Generation  uint64       `json:"generation"`
	Steps       []SwitchStep `json:"steps"`
	Checks      []Check      `json:"checks,omitempty"`
	Votes       []SwitchVote `json:"votes,omitempty"`
	VoteRule    string       `json:"voteRule,omitempty"` // skipped: operator, skipped: config, or what was needed
	Position    *Binlog      `json:"position,omitempty"` // of the fenced primary
	Policy      string       `json:"policy,omitempty"`   // of a failover
	// Proxies says how each proxy stopped writing. Fenced says how the old primary stopped: FencedConfirmed,
	// FencedDead or LeaseOut.
	Proxies    []SwitchProxy   `json:"proxies,omitempty"`
	Fenced     string          `json:"fenced,omitempty"`
	Replicas   []SwitchReplica `json:"replicas,omitempty"` // of a failover: what each had received
	MayBeLost  string          `json:"mayBeLost,omitempty"`
	Supersedes string          `json:"supersedes,omitempty"` // id of the switch that this one replaced (R23)
	Open       bool            `json:"open"`
	Code       Code            `json:"code"` // of the outcome; OK while open and when done
	Error      string          `json:"error,omitempty"`
	BlackoutMS float64         `json:"blackoutMs,omitempty"` // from the hold of writes until a commit could be acknowledged again
	Progress   string          `json:"progress,omitempty"`   // of an open failover whose new primary is still applying
	TotalMS    float64         `json:"totalMs"`

	// CommitsWaited means that no replica acknowledged yet at the end of BlackoutMS and OutageMS, so clients waited longer.
	CommitsWaited bool `json:"commitsWaited,omitempty"`

	Warnings   []string     `json:"warnings,omitempty"` // shown to the operator who requested the switch
	Ack        *Ack         `json:"ack,omitempty"`
	AckPending *PendingAck  `json:"ackPending,omitempty"`
	Hooks      []SwitchHook `json:"hooks,omitempty"`

	// Of a failover.
	Provisional   bool    `json:"provisional,omitempty"`   // the keepers have not chosen yet, and To is only their first guess
	Choice        string  `json:"choice,omitempty"`        // why the keepers chose To
	OutageMS      float64 `json:"outageMs,omitempty"`      // from the old primary's last sign of life until writes resumed; 0: unknown
	OutageAtLeast bool    `json:"outageAtLeast,omitempty"` // no proxy saw the start, so the outage may have been longer
}

// SwitchStep is one step with its time and outcome.
type SwitchStep struct {
	State  string    `json:"state"`
	Time   time.Time `json:"time"`
	TookMS float64   `json:"tookMs"`
	Term   uint64    `json:"term"`
	Note   string    `json:"note,omitempty"`
}

// SwitchVote is one proxy's vote.
type SwitchVote struct {
	Proxy string `json:"proxy"`
	ProxyVote
	NoAnswer string `json:"noAnswer,omitempty"`
}

// SwitchStarted is the data of SwitchStart.
type SwitchStarted struct {
	ID         string `json:"id"`
	Generation uint64 `json:"generation"`
}

// ClusterDatasourcesSwitchRequest asks for a switch. The answer comes when the
// switch is over (unless Wait is false); its switch id is in MetaSwitchID.
type ClusterDatasourcesSwitchRequest struct {
	HostGroup string `json:"hostGroup"`
	FromIndex int    `json:"fromIndex"`
	ToIndex   int    `json:"toIndex"` // AnyIndex: the keeper chooses (in a failover)
	Reason    string `json:"reason"`
	Wait      *bool  `json:"wait,omitempty"` // nil is true
	// Kind is KindPlanned (the default) or KindFailover. For a proxy the default is a failover, unless the
	// primary's agent reports a live server.
	Kind string `json:"kind,omitempty"`
}

// Kinds of switches.
const (
	KindPlanned  = "planned"
	KindFailover = "failover"
)

// AnyIndex as ToIndex leaves the choice of the new primary to the keeper.
const AnyIndex = -1

// Ack records an operator's acknowledgement of a switch.
type Ack struct {
	By     string    `json:"by"`
	Reason string    `json:"reason,omitempty"`
	Time   time.Time `json:"time"`
}

// PendingAck is an automatic failover that awaits acknowledgement.
type PendingAck struct {
	Switch string    `json:"switch"`
	Until  time.Time `json:"until"` // when the next automatic failover is allowed anyway
	// ArmsItself means that no operator is needed: the block ends once all servers are back, but not before LimitedUntil.
	ArmsItself bool `json:"armsItself,omitempty"`
	// LimitedUntil is set while the group has reached failovers_per_hour.
	LimitedUntil time.Time `json:"limitedUntil,omitzero"`
}

// SwitchCandidate is a replica that the keeper has weighed as the new primary.
type SwitchCandidate struct {
	Address  string `json:"address"`
	Chosen   bool   `json:"chosen"`
	Received string `json:"received,omitempty"`
	Applied  string `json:"applied,omitempty"`
	BehindMS int64  `json:"behindMs"` // last known lag; -1: never known
	Zone     string `json:"zone,omitempty"`
	Excluded string `json:"excluded,omitempty"` // why it cannot be the primary
	Drawback string `json:"drawback,omitempty"` // the worst reason to prefer another
}

// SwitchDryRunAnswer predicts a switch without starting it.
type SwitchDryRunAnswer struct {
	HostGroup  string            `json:"hostGroup"`
	Kind       string            `json:"kind"`
	FromIndex  int               `json:"fromIndex"`
	ToIndex    int               `json:"toIndex"`
	From       string            `json:"from"`
	To         string            `json:"to"`
	Policy     string            `json:"policy,omitempty"`
	Would      bool              `json:"would"` // the switch would get as far as holding writes
	Code       Code              `json:"code"`
	Error      string            `json:"error,omitempty"` // why it would not
	Warnings   []string          `json:"warnings,omitempty"`
	Checks     []Check           `json:"checks"`
	VoteRule   string            `json:"voteRule"`             // votes that an operator's switch needs
	VoteAuto   string            `json:"voteAuto"`             // votes that an automatic switch needs
	Automatic  string            `json:"automatic"`            // why an automatic switch would be refused now, or empty
	Candidates []SwitchCandidate `json:"candidates,omitempty"` // of a failover; of a planned switch to AnyIndex, the best first

	// RowsDoubt is the warning that the new primary of a planned switch may have other rows than the old one.
	RowsDoubt string `json:"rowsDoubt,omitempty"`
}

// SwitchHook is the result of one hook at one event of a switch.
type SwitchHook struct {
	Hook   string    `json:"hook"`
	Event  string    `json:"event"`
	OK     bool      `json:"ok"`
	Note   string    `json:"note,omitempty"`
	Keeper string    `json:"keeper"`
	Time   time.Time `json:"time"`
	TookMS float64   `json:"tookMs"`
	Tries  int       `json:"tries"`
}

// How a proxy or the old primary stopped writing.
const (
	ProxyStopped    = "stopped"   // the proxy confirmed that nothing is in flight
	LeaseOut        = "lease out" // unreachable, and its lease has expired
	FencedConfirmed = "fenced"    // its agent confirmed read_only
	FencedDead      = "dead"      // its agent confirmed that the server's process is gone
)

// SwitchProxy records how one proxy stopped writing.
type SwitchProxy struct {
	Proxy string `json:"proxy"`
	How   string `json:"how"` // ProxyStopped or LeaseOut
	Note  string `json:"note,omitempty"`
}

// SwitchReplica records a replica's position when it stopped receiving.
type SwitchReplica struct {
	Address  string `json:"address"`
	Stopped  bool   `json:"stopped"`            // its agent confirmed the stop
	Received string `json:"received,omitempty"` // GTID position
	Note     string `json:"note,omitempty"`     // why it was not reached, or not chosen
}
