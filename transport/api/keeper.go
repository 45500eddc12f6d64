package api

// Requests from an operator to a keeper.
const (
	NodeStatus     = "NodeStatus" // any keeper answers, for any role
	MemberList     = "MemberList"
	MemberRemove   = "MemberRemove"
	LeaderTransfer = "LeaderTransfer"
)

// Requests from a keeper to a keeper.
const (
	KeeperDiscover = "KeeperDiscover"
	KeeperJoin     = "KeeperJoin"
)

// NodeStatusAnswer is one keeper's own view.
type NodeStatusAnswer struct {
	ClusterID string     `json:"clusterId"`
	MemberID  string     `json:"memberId"`
	Name      string     `json:"name"`
	Version   string     `json:"version"`
	Address   string     `json:"address"`
	HTTP      string     `json:"http"`
	State     string     `json:"state"` // leader, follower, candidate, shutdown
	Leader    LeaderHint `json:"leader"`
	Term      uint64     `json:"term"`
	Index     uint64     `json:"index"` // applied
	Commit    uint64     `json:"commit"`
	Ready     bool       `json:"ready"`
	Recorded  bool       `json:"recorded"` // the replicated state records this start of the keeper
	Hash      string     `json:"hash"`     // of the state at HashIndex
	HashIndex uint64     `json:"hashIndex"`
	DiskFree  uint64     `json:"diskFree,omitempty"` // bytes on the volume of its data directory
	DiskLow   bool       `json:"diskLow,omitempty"`  // the keeper refuses clients' writes
	MarkHash  string     `json:"markHash,omitempty"` // of the state at MarkIndex, the newest index at which keepers compare states
	MarkIndex uint64     `json:"markIndex,omitempty"`

	Foreign []ForeignKeeper `json:"foreign,omitempty"` // foreign keepers met on a Raft connection in the last minute

	Incarnation string `json:"incarnation,omitempty"` // names this start of the keeper's data directory
}

// Member is one keeper of the group.
type Member struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
	HTTP    string `json:"http"`
	Version string `json:"version"`
	Voter   bool   `json:"voter"`
	Leader  bool   `json:"leader"`
	// FeatureLevel is the highest command level that the keeper's program knows; 0: not reported yet.
	FeatureLevel uint32 `json:"featureLevel,omitempty"`
}

// MemberListAnswer lists the group.
type MemberListAnswer struct {
	Members []Member `json:"members"`
}

// MemberRemoveRequest permanently removes a keeper, given by id, name or address. A leader that is asked to
// remove itself transfers leadership and answers NotLeader.
type MemberRemoveRequest struct {
	Member string `json:"member"`
}

// LeaderTransferRequest moves leadership to To (a member's id, name or
// address), or to the most advanced follower when To is empty.
type LeaderTransferRequest struct {
	To string `json:"to,omitempty"`
}

// KeeperDiscoverRequest asks for a keeper's identity before a group has formed.
type KeeperDiscoverRequest struct {
	MemberID  string `json:"memberId"`
	Name      string `json:"name"`
	Address   string `json:"address"`
	ClusterID string `json:"clusterId,omitempty"`
	Expect    int    `json:"expect"`
}

// KeeperDiscoverAnswer answers KeeperDiscover.
type KeeperDiscoverAnswer struct {
	MemberID  string     `json:"memberId"`
	Name      string     `json:"name"`
	Address   string     `json:"address"`
	ClusterID string     `json:"clusterId,omitempty"` // empty: not yet part of a group
	Fresh     bool       `json:"fresh"`               // its log is empty
	Expect    int        `json:"expect"`
	Leader    LeaderHint `json:"leader"`
}

// KeeperJoinRequest asks the leader to add a keeper or to record its new address. A new keeper becomes a
// voter once it has caught up.
type KeeperJoinRequest struct {
	MemberID    string `json:"memberId"`
	Name        string `json:"name"`
	Address     string `json:"address"`
	HTTP        string `json:"http"`
	Version     string `json:"version"`
	ClusterID   string `json:"clusterId,omitempty"`
	Incarnation string `json:"incarnation,omitempty"`
	// FeatureLevel is the highest level of commands that the keeper's program knows.
	FeatureLevel uint32 `json:"featureLevel,omitempty"`
}
