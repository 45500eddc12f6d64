package fsm

// The rows. Fields are append-only (package codec). Times are unix
// nanoseconds as the leader stamped them, durations nanoseconds.

// meta is the single row of cluster-wide values.
type meta struct {
	ClusterID string
	Epoch     uint64 // first part of every stamp; raised by restore and recovery (R25)
	Feature   uint32 // feature level that was raised; 0: BaseLevel
	Sessions  int    // how many client sessions there are
	Brake     Hold   // blocks all automatic switches

	GoneVersion uint64 // the highest version of any section that was deleted
	GoneTime    int64  // the newest timestamp of any deleted section, unix seconds

	Clients int `level:"5"` // how many tunnel clients there are

	MonitorID       uint64 `level:"7"` // the last id given to a monitoring object
	MonitorRevision uint64 `level:"7"` // log index of the last change to what is monitored
	MonitorItems    int    `level:"7"` // how many items there are; counting them would stall the log

	Restoration Restoration `level:"23"`
}

// Member is a keeper.
type Member struct {
	ID           string
	Name         string
	Address      string // machine port, host:port
	HTTP         string
	Version      string
	FeatureLevel uint32
	Incarnation  string
}

// Proxy is a zeroproxy.
type Proxy struct {
	ID          string
	Cluster     string
	Address     string // its MySQL port
	Status      string // ready, up, lost or unreg
	Version     string
	Incarnation string
	ConfVersion string // the configuration it last acknowledged
	ConfError   string // why it refused a later configuration
	Since       int64  // of the status
	Reason      string

	Accounts string `level:"21"` // of a local proxy, as in its Credential
}

// Agent is a zeroagent; its key is its datasource's address.
type Agent struct {
	Address     string
	ID          string
	Listen      string
	Version     string
	ServerID    string // identity of the database server (R24)
	Incarnation string
	Status      string // up or lost
	Since       int64
	Zone        string // location of the host, from the agent's settings
	ServerUUID  string `level:"12"` // of a server in a MySQL group
}

// Config is one version of a cluster's configuration.
type Config struct {
	Cluster  string
	ConfigID string // a.b.c
	Number   uint64 // 1, 2, 3 … within the cluster, for the order
	Content  []byte
	Digest   string // sha256 of Content, hex
	Time     int64
	Author   string
	Comment  string
	Of       string // the version that a rollback restored
	// UnconfirmedRetention names the host groups whose backup retention deletes nothing, because it is short and nobody has confirmed it.
	UnconfirmedRetention []string `level:"23"`
}

// HostGroup records a group's primary, and the stamp that orders all decisions about the group.
type HostGroup struct {
	Name        string
	Cluster     string
	Datasources []string // addresses; the index is the position
	Writable    int
	Generation  uint64 // of the last switch that was requested
	Step        uint8
	Committed   uint64 // generation of the last commit
	OpenSwitch  string
	LastSwitch  string
	LastEnd     int64 // end of the last switch; starts the cooldown
	Settings    Settings
	Removed     bool // not in any configuration; the row keeps the stamp

	Frozen        string     // R25: the reason for the freeze; empty: not frozen
	FrozenAt      uint64     // index of the entry that froze it
	Heard         uint64     // the highest generation reported since the freeze
	Decided       uint64     // cluster epoch of the last thaw
	Thawed        string     // description of the last thaw
	Maintenance   Hold       // blocks automatic switches of this group
	Pending       Pending    // a failover that awaits acknowledgement
	Recorded      []Recorded // the replicas that may acknowledge (R17, R20)
	RecordVersion uint64     // index of the entry that last changed Recorded or Degraded
	Degraded      Degraded
	Reign         uint64     `level:"3"` // index of the entry from which Received counts; 0: no reign recorded
	Received      []Received `level:"3"` // the servers' known positions in this reign (R27)
	Stranger      Stranger   `level:"8"`
	Shortfall     Shortfall  `level:"8"`
	HandsOff      []HandsOff `level:"9"`
	ZonesRelaxed  Hold       `level:"9"` // suspends Settings.CrossZoneAck
	Rewind        Rewind     `level:"10"`
	History       History    `level:"10"`
	Flavor        string     `level:"12"` // FlavorMySQL, or empty for MariaDB
	Shutdown      Shutdown   `level:"12"`
	Reopened      int64      `level:"16"` // when an operator last gave up the writes of a Shortfall
	Loss          Loss       `level:"16"`
	LastGap       uint64     `level:"17"` // index of the last entry that may have given up writes; see Lossless
	Rearm         Rearm      `level:"20"`
	Stopping      string     `level:"20"` // the primary, while it has announced a clean stop
	AloneAllowed  Hold       `level:"20"` // counts like Settings.WriteAlone, until an AllowAlone ends it
	PrimaryMoved  bool       `level:"20"` // a primary has changed its address

	Site Site `level:"22"`
	// StandIns are the observers that count as ordinary servers, since a failover has promoted one of them.
	StandIns []string `level:"22"`
}

// Settings are a group's rules of switching, parsed by the leader.
type Settings struct {
	EnableSwitch    bool
	NeedVote        bool
	VoteRatio       int // percent
	NeedLoadCheck   bool
	SafeLoad        int64 // thousandths
	NeedBinlogCheck bool
	SafeBinlogDelay int64 // bytes
	BinlogWait      int64
	Cooldown        int64
	DrainTimeout    int64
	FenceTimeout    int64
	PushWhenFail    bool
	AutoFailover    bool
	Policy          string   // lossless (also when empty) or available
	Probes          int      // consecutive failures before the primary counts as dead
	Prefer          []string // addresses, the best candidate first
	Never           []string // addresses that are never promoted automatically
	AckAfter        int64    // until an automatic failover counts as acknowledged; 0: no wait
	SafeLag         int64    // a candidate with more lag is skipped; 0: no limit
	Failsafe        bool     // agents may keep the primary writable without keepers (R18)
	HungAfter       int64    // until a hung primary counts as dead; 0: never
	AutoClone       bool     `level:"6"`  // the leader rebuilds a replica that cannot rejoin
	Observers       []string `level:"9"`  // addresses that neither acknowledge nor are promoted, except as StandIns
	CrossZoneAck    bool     `level:"9"`  // only replicas outside the primary's zone acknowledge
	CloneAlone      bool     `level:"15"` // a lossless primary without a replica can donate one
	VerifyEvery     int64    `level:"16"` // between two comparisons of the data; 0: no schedule
	Edition         int      `level:"19"` // of the configuration, for behaviour without a key; see editionLevels

	FailoversPerHour int  `level:"20"` // up to which failover arms itself; 0: it never does
	WriteAlone       bool `level:"20"` // see MayWriteAlone

	ServiceAddress string `level:"21"` // of the cluster, IP:port

	ServerAccounts bool `level:"21"`
	AccountsKey    bool `level:"21"` // the document has the key server_accounts, which older keepers cannot parse
}

// Switch is the record of one switch.
type Switch struct {
	ID          string
	Group       string
	Cluster     string
	Kind        string // planned, failover, demote or promote
	From, To    int
	FromAddress string
	ToAddress   string
	FromServer  string // identities, when the agents reported them
	ToServer    string
	Reason      string
	RequestedBy string
	ByOperator  bool
	State       string
	Epoch       uint64
	Generation  uint64
	Number      uint64 // index of the request, for the order
	Members     []string
	Settings    Settings
	Steps       []Step
	Checks      []Check
	VoteRule    string
	Position    Position
	Incarnation string // of the prepared candidate's agent (R13)
	Abort       string // the operator's reason for an abort
	Code        uint16
	Error       string

	Policy     string     // of a failover: PolicyLossless or PolicyAvailable
	Any        bool       // the keeper chooses To; the commit makes the choice final
	Prepared   []Prepared // candidates (R13)
	Stopped    []Stopped  // how each proxy stopped writing
	Fenced     string     // how the old primary stopped writing
	Replicas   []Replica  // each replica's position when it stopped receiving (R19)
	MayBeLost  string     // what a commit under PolicyAvailable may lose
	Supersedes string     // the switch that this one replaced (R23)

	Warnings  []string // shown to the requesting operator
	Acked     Ack
	Hooks     []HookResult
	HooksOpen bool // hooks may still have to be run

	CleanStop         bool `level:"15"` // see RequestSwitch
	AcceptDifferences bool `level:"15"`
	CloseLockHolders  bool `level:"15"`

	Site     SiteChange `level:"22"`
	StandIns []string   `level:"22"` // see RequestSwitch
}

// Prepared is a candidate whose agent confirmed that it is prepared.
type Prepared struct {
	Address     string
	Incarnation string
}

// Stopped records how one proxy stopped writing.
type Stopped struct {
	Proxy string
	How   string
	Note  string
}

// Replica is a replica's position when it stopped receiving.
type Replica struct {
	Address  string
	Stopped  bool
	Received string
	Note     string
}

// Policies of a failover.
const (
	PolicyLossless  = "lossless"
	PolicyAvailable = "available"
)

// Step is one state that a switch was in.
type Step struct {
	State string
	Time  int64
	Term  uint64
	Note  string
}

// Check is one rule that was examined.
type Check struct {
	Rule   string
	OK     bool
	Input  string
	Detail string
}

// Position is where the fenced primary stood.
type Position struct {
	File      string
	Pos       uint64
	GTIDPos   string
	GTIDState string
}

// Vote is a proxy's vote on a switch.
type Vote struct {
	Switch          string
	Proxy           string
	Vote            bool
	FromIndex       int
	ToIndex         int
	LastSuccess     int64 // 0: never
	Failures        int
	Error           string
	TargetReachable bool
	NoAnswer        string // why there is no vote
	Time            int64
}

// Section is a value that a client stored under two keys.
type Section struct {
	ID        string
	Section   string
	Data      []byte
	Timestamp int64  // unix seconds; never goes back for a key
	Index     uint64 // of the write
	Version   uint64 // rises by one with each write; never repeats for a key, even after a delete
	TTL       uint32 // seconds to live after the last write; 0: no expiry
}

// Session stores the answers to a client's commands, so that a retry is not applied twice.
type Session struct {
	ID      string
	Acked   uint64
	Used    int64
	Replies []Reply // of sequences above Acked, ascending
}

// Reply is a remembered answer.
type Reply struct {
	Seq   uint64
	Index uint64
	Code  uint16
	Msg   string
	Data  []byte
}

// States of a switch. The states up to StateDone are the normal path, in order.
const (
	StateRequested   = "requested"
	StatePreflight   = "preflight"
	StateVoting      = "voting"
	StateStopping    = "stopping"
	StateFencing     = "fencing"
	StateCatchingUp  = "catching-up"
	StatePromoting   = "promoting" // from here on the commit has happened
	StateSwitching   = "switching"
	StateRecovering  = "recovering"
	StateRepointing  = "repointing"
	StateDone        = "done"
	StateRollingBack = "rolling-back"
	StateRolledBack  = "rolled-back"
	StateSuperseded  = "superseded" // after the commit, by a failover away from the new primary (R23)
)

// Steps of a stamp (R8).
const (
	StepRequested   uint8 = 0
	StepStopping    uint8 = 1
	StepFencing     uint8 = 2
	StepCatchingUp  uint8 = 3
	StepPromoting   uint8 = 4
	StepRollingBack uint8 = 5
	StepIdle        uint8 = 6
)
