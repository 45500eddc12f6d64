package api

// LockList is a read-only request from an operator to the leader. It has an empty body, and Locks answers it.
const LockList = "LockList"

// Kinds of locks.
const (
	LockMetadata = "metadata"
	LockRow      = "row"
	LockTable    = "table"  // of an engine without row locks, or an open table that FLUSH TABLES waits for
	LockGlobal   = "global" // FLUSH TABLES WITH READ LOCK, or a backup's
)

// What the holder of a lock does.
const (
	HolderIdle     = "idle"
	HolderRunning  = "running"
	HolderEnding   = "ending"   // it was killed, or it rolls back
	HolderInternal = "internal" // a commit, replication or the agent, none of which an operator should kill
	HolderPrepared = "prepared" // an XA transaction without a session
	HolderUnknown  = "unknown"  // the server shows no holder
)

// Bounds of one server's Locks.
const (
	MaxLockHolders = 8
	MaxLockWaiters = 500 // of one holder
)

// Locks lists the sessions that others wait for.
type Locks struct {
	Holders []LockHolder `json:"holders"`
	More    int          `json:"more,omitempty"` // holders that are left out
}

// LockHolder is a session that others wait for, and that waits for no lock itself. It has no text of a statement.
type LockHolder struct {
	Thread uint64 `json:"thread"` // the server's id of the connection; 0 for HolderPrepared and HolderUnknown
	User   string `json:"user"`
	Client string `json:"client"`
	State  string `json:"state"`
	Guess  bool   `json:"guess,omitempty"` // the server does not show whether this session or another has the lock

	ForMS         int64 `json:"forMs"`                   // how long its statement has run, or it has been idle
	TransactionMS int64 `json:"transactionMs,omitempty"` // the age of its InnoDB transaction
	BlocksMS      int64 `json:"blocksMs"`                // how long the agent has seen others wait for it

	Lock    string   `json:"lock"`
	Object  string   `json:"object,omitempty"`  // as DATABASE.TABLE, if known
	Waiting int      `json:"waiting"`           // sessions, also those behind another waiter
	Waiters []uint64 `json:"waiters"`           // their threads
	Applier bool     `json:"applier,omitempty"` // replication is among them

	// The leader adds these. For a proxy's session, it also replaces User and Client with those that the proxy knows.
	Server    string `json:"server,omitempty"`
	HostGroup string `json:"hostGroup,omitempty"`
	Proxy     string `json:"proxy,omitempty"`
	Session   uint32 `json:"session,omitempty"` // as ClientSession.ID
}
