package api

// KeeperRehearsal is a request from the leader to any keeper. It is read-only, and a Rehearsal answers it.
const KeeperRehearsal = "KeeperRehearsal"

// Rehearsal is what a daemon found when it tried, without harm, what only a failover, a clone or a hook needs.
type Rehearsal struct {
	Findings []Finding `json:"findings,omitempty"` // on the daemon's own host
	Unknown  []string  `json:"unknown,omitempty"`  // what could not be tried, each with the reason
	AgeMS    int64     `json:"ageMs,omitempty"`    // since the oldest of the attempts began
	Rested   bool      `json:"rested,omitempty"`   // the checks rest, or have not all run since

	// Trials are attempts on other hosts. The keepers judge them, because only they know whether those hosts are up.
	Trials []Trial `json:"trials,omitempty"`

	// UnevenUsers are the users with several accounts whose privileges differ, on an agent's server. StrictAccounts is the
	// agent's --strict-accounts.
	UnevenUsers    []string `json:"unevenUsers,omitempty"`
	StrictAccounts bool     `json:"strictAccounts,omitempty"`

	// Of an agent, for comparison with the group's other servers.
	Series string `json:"series,omitempty"` // of the server's release; empty: unknown, as are Domain and LogsAfter
	Domain uint32 `json:"domain,omitempty"` // gtid_domain_id
	// LogsExpireS is binlog_expire_logs_seconds; 0: never, or unknown.
	LogsExpireS int64  `json:"logsExpireS,omitempty"`
	LogFormat   string `json:"logFormat,omitempty"` // binlog_format; empty: unknown
	// FirstID is the server_id that the agent first saw in the server's process. It tells which of two twins was changed.
	FirstID string `json:"firstId,omitempty"`
	// LogsAfter is the GTID position at which a replica's oldest binary log begins.
	LogsAfter string `json:"logsAfter,omitempty"`
	// Suspended means that the agent tries nothing with its server, which is dead or being replaced.
	Suspended bool `json:"suspended,omitempty"`

	// Of a keeper, for comparison with the leader.
	Hooks   []string `json:"hooks,omitempty"` // their names
	LeaseMS int64    `json:"leaseMs,omitempty"`

	Disks *Disks `json:"disks,omitempty"` // of a keeper
}

// What an agent or a proxy tries on a server's host.
const (
	TrialSource = "source" // to log in as replication would
	TrialPeer   = "peer"   // to reach the agent as failsafe would
	TrialDonor  = "donor"  // to reach the agent as a clone would
)

// Trial is an attempt to reach a server's host.
type Trial struct {
	Of      string `json:"of"`
	Address string `json:"address"`         // of the datasource
	Error   string `json:"error,omitempty"` // empty: it worked
	// Remedy and Commands are set if the agent knows the cause.
	Remedy   string          `json:"remedy,omitempty"`
	Commands []RemedyCommand `json:"commands,omitempty"`
}
