package api

// CompareDatasource orders the agent of a group's primary to compare the next slice of the group's definitions and rows.
// It is read-only, and the agent keeps nothing between two orders. A CompareAnswer answers it.
const CompareDatasource = "CompareDatasource"

// RecentTablesFetch asks an agent which tables its MariaDB server wrote shortly before it crashed. It is read-only. RecentTables
// answers it, and an error means that any table may be among them.
const RecentTablesFetch = "RecentTablesFetch"

// MaxRecentBytes bounds the JSON of the names in RecentTables, so that they fit into one order.
const MaxRecentBytes = 256 << 10

// RecentTablesRequest is the body of RecentTablesFetch.
type RecentTablesRequest struct {
	After   int64 `json:"after,omitempty"`   // unix seconds; earlier crash recoveries have been checked
	Crashed bool  `json:"crashed,omitempty"` // the last one has not, whatever its time
	// FailedAgoMS is the age of an unchecked failover that has replaced the server, or 0. If the server has started since
	// then, its binary logs must still show how it had stopped.
	FailedAgoMS int64 `json:"failedAgoMs,omitempty"`
}

// RecentTables names the tables in which a crash has most likely left other rows.
type RecentTables struct {
	Tables []string `json:"tables,omitempty"` // each DATABASE.NAME; some may not exist
}

// Limits of a comparison.
const (
	MaxCompareSliceMS = 60_000
	CompareGraceMS    = 60_000   // how much longer than its slice an order may take
	MaxCompareCursor  = 16 << 10 // bytes
	MaxCompareKey     = 120      // bytes of a key's text in a DataDifference
	MaxCompareResults = 32       // differences, and uncompared objects, in one answer
)

// CompareRequest is the body of CompareDatasource.
type CompareRequest struct {
	HostGroup string   `json:"hostGroup"`
	Primary   string   `json:"primary"`
	Replicas  []string `json:"replicas"`
	// Cursor is that of the last answer, from any agent of the group; empty: begin. It holds a key of a user's table.
	Cursor  string   `json:"cursor,omitempty"`
	Only    []string `json:"only,omitempty"`    // each DATABASE or DATABASE.NAME; empty: all but the server's own databases
	SliceMS int64    `json:"sliceMs,omitempty"` // no chunk begins after this time; 0: 5 s
	// Percent is the share of the time in which the servers work for the comparison; 100: no pauses; 0: the default.
	Percent int `json:"percent,omitempty"`
	// Nontransactional chooses only the tables whose engine has no transactions. Without Replicas, the agent just lists them.
	Nontransactional bool `json:"nontransactional,omitempty"`
	// Recent chooses only these tables, and those that some server lacks. It needs AgentTasks.CanCompareRecent.
	Recent *RecentTables `json:"recent,omitempty"`
	// Unlogged makes the order a look for writes that have bypassed the binary log. It may run beside another comparison.
	Unlogged *UnloggedLook `json:"unlogged,omitempty"`
}

// UnloggedLook chooses the tables that some server lacks, those that the primary has changed later than a replica, and those of
// Recent. It reads only the beginning of a large table, and then names it in CompareAnswer.Unfinished.
type UnloggedLook struct {
	CountOnly bool  `json:"countOnly,omitempty"` // compare nothing, and answer with CompareAnswer.Writes
	WithinMS  int64 `json:"withinMs,omitempty"`  // older changes do not count
	LagMS     int64 `json:"lagMs"`               // a replica that needs longer to reach the primary's position is an obstacle
}

// WriteCount is what a server's process has written, with or without the binary log.
type WriteCount struct {
	DDL  uint64 `json:"ddl"` // statements on tables, also failed ones
	Rows uint64 `json:"rows"`
}

// CompareAnswer is the result of one slice.
type CompareAnswer struct {
	Cursor string `json:"cursor,omitempty"`
	Done   bool   `json:"done,omitempty"`

	// The progress since the empty cursor.
	Table       string `json:"table,omitempty"` // the object in work, as DATABASE.NAME
	Tables      int    `json:"tables"`          // finished
	TablesTotal int    `json:"tablesTotal"`
	Rows        int64  `json:"rows"`
	RowsTotal   int64  `json:"rowsTotal"` // the primary's estimate

	// Of this slice only.
	Differences []DataDifference `json:"differences,omitempty"`
	Uncompared  []Uncompared     `json:"uncompared,omitempty"`
	// Obstacles have ended the slice early. All servers were compared up to Cursor.
	Obstacles []CompareObstacle `json:"obstacles,omitempty"`

	// Nontransactional answers an empty cursor. It names up to MaxCompareResults chosen tables whose engine has no transactions.
	Nontransactional []string `json:"nontransactional,omitempty"`

	// These answer an UnloggedLook.
	Writes     map[string]WriteCount `json:"writes,omitempty"` // by server
	Unfinished []string              `json:"unfinished,omitempty"`
}

// DifferentRows is the Kind of a DataDifference in a table's rows. The other kinds name the type of the object whose definition
// differs: database, table, view, trigger, routine or event.
const DifferentRows = "rows"

// DifferentTable is the Kind of a DataDifference in a table's definition.
const DifferentTable = "table"

// DifferentGTIDs is the Kind of a StandingDifference in the GTIDs that a MySQL dump has added to gtid_purged.
const DifferentGTIDs = "gtids"

// DataDifference is a confirmed difference between the servers of a group.
type DataDifference struct {
	Kind  string `json:"kind"`
	Table string `json:"table"` // or another object, as DATABASE.NAME
	// Key lists the key's columns. From and To are the first and the last key that differ, and may be shortened.
	// All are empty for a definition, and for a table without a key.
	Key  string `json:"key,omitempty"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Sides divides all compared servers into those that agree with each other. The primary is Sides[0][0].
	Sides  [][]string `json:"sides"`
	Detail string     `json:"detail,omitempty"` // quotes no row
	// Absent are the servers that have none of what differs: not the object, or none of the rows.
	Absent []string `json:"absent,omitempty"`
	// Harmless means that no table or row that clients rely on depends on the difference, as with an index.
	Harmless bool `json:"harmless,omitempty"`
}

// Uncompared is an object that could not be compared, or only in part.
type Uncompared struct {
	Table  string `json:"table"`
	Reason string `json:"reason"`
}

// The kinds of a CompareObstacle.
const (
	ObstacleBehind      = "behind"      // a replica lags, or does not replicate
	ObstacleUnreachable = "unreachable" // also a connection that broke
	ObstacleAccount     = "account"     // it is missing or lacks a privilege; only an operator can mend that
)

// CompareObstacle is a server that keeps a comparison from going on.
type CompareObstacle struct {
	Server string `json:"server"`
	Kind   string `json:"kind"`
	Reason string `json:"reason"` // for ObstacleAccount, with the command that mends it
}
