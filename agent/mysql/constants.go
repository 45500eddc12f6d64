package mysql

import "github.com/zerokeeper/zero/agent/internal/database/core"

// The refusals.
const (
	RefusedNot      = core.RefusedNot      // no refusal, or none that is known
	RefusedSecret   = core.RefusedSecret   // the password cannot be read, or cannot be used
	RefusedPassword = core.RefusedPassword // or no such account, or no account for this host
	RefusedLocked   = core.RefusedLocked
	RefusedExpired  = core.RefusedExpired
	RefusedBlocked  = core.RefusedBlocked // by max_password_errors
	RefusedLimit    = core.RefusedLimit   // of the account, or max_user_connections
	RefusedFull     = core.RefusedFull    // max_connections
)

// The roles, as the protocol spells them.
const (
	RoleMaster = core.RoleMaster
	RoleSlave  = core.RoleSlave
)

// The things that a commit in flight can wait for.
const (
	WaitsForLock = core.WaitsForLock // a global lock: FLUSH TABLES WITH READ LOCK, or a backup
	WaitsForRoom = core.WaitsForRoom // on the volume of the binary log
	WaitsForDisk = core.WaitsForDisk // directly, or behind another commit
)

// Limits and defaults of Config.
const (
	DefaultStatementTimeout = core.DefaultStatementTimeout
)

// MaxReplicas is the most replicas that Discover accepts.
const MaxReplicas = core.MaxReplicas

// Bounds of a fence.
const (
	DefaultFenceBound = core.DefaultFenceBound
	MaxFenceBound     = core.MaxFenceBound
)

// The flavors. Percona Server counts as MySQL.
const (
	MariaDB = core.MariaDB
	MySQL   = core.MySQL
)

// MaxGTIDs bounds the entries of a position or state that is parsed.
const MaxGTIDs = core.MaxGTIDs

// The rules of Preflight and Discover.
const (
	RuleLogBin           = core.RuleLogBin
	RuleLogSlaveUpdates  = core.RuleLogSlaveUpdates
	RuleGTIDStrict       = core.RuleGTIDStrict
	RuleServerID         = core.RuleServerID
	RuleVersion          = core.RuleVersion
	RuleSingleSource     = core.RuleSingleSource
	RuleWriters          = core.RuleWriters
	RuleEvents           = core.RuleEvents
	RuleSemiSync         = core.RuleSemiSync
	RuleReadOnly         = core.RuleReadOnly
	RulePreparedXA       = core.RulePreparedXA
	RuleLongTransactions = core.RuleLongTransactions
	RuleSource           = core.RuleSource
	RuleReplication      = core.RuleReplication
	RuleUsingGTID        = core.RuleUsingGTID
	RuleLag              = core.RuleLag
	RuleErrant           = core.RuleErrant
	RuleReplicationTLS   = core.RuleReplicationTLS
	RuleReportHost       = core.RuleReportHost
	RuleReachable        = core.RuleReachable
	RuleDomain           = core.RuleDomain
	RulePatchLevel       = core.RulePatchLevel // advisory: never refuses a switch
)

// Defaults of PreflightOptions.
const (
	DefaultMaxLag         = core.DefaultMaxLag
	DefaultMaxTransaction = core.DefaultMaxTransaction
)

// Binary log file sizes, in bytes, above which the log is rotated.
//
// MariaDB 10.11 has no GTID index, so a source scans the current file, up to a GiB, for each connecting replica. A new
// primary's first commit waits for that scan: about 50 ms after 75,000 small transactions.
const (
	// RotateAhead applies while a candidate still replicates, at no cost to clients.
	RotateAhead = core.RotateAhead
)
