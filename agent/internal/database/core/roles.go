package core

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/gtid"
)

// Roles runs the operations of a switch whose order of steps is the same on both flavors. Each flavor's server embeds it.
type Roles struct {
	s     *Server
	steps Steps
	sql   Statements

	committed atomic.Pointer[string] // the position as State last saw it

	ackReceiver ackReceiver
	source      sourceWatch
	queues      queueAges
	keys        knownKeys
	orphans     orphanWatch
}

// NewRoles does no I/O.
func NewRoles(s *Server, steps Steps, sql Statements) *Roles {
	return &Roles{s: s, steps: steps, sql: sql, queues: queueAges{}}
}

// Statements holds the steps that differ only in their text.
type Statements struct {
	Fence         string // removes write access
	StartReceiver string
	StartApplier  string
	ResetSource   string
	NetTimeout    string // names the variable
	PrepareDump   string // makes a session's dump count as a semi-sync replica's

	// Commits lists the sessions in a state of CommitWaits, with the columns QUERY_ID, TID and STATE.
	Commits     string
	CommitWaits map[string]string // the WaitsFor constant of each state
	Appliers    string            // lists the threads that apply, with the column TID
	Lockers     string            // is ClientsQuery with the columns ms and trx, for Locker
	PreparedXA  string            // lists prepared XA transactions, with a name that SQL accepts in the column data
	History     string            // is an expression for Provenance.State
	RedoEnd     string            // names the status variable

	// SleepingEvents lists the events that replication disabled, with the columns db, name, definer, cs and co.
	SleepingEvents string

	Locks   LockStatements
	Backlog BacklogStatements
	Channel ChannelStatements
}

// Steps is what Roles asks of a flavor.
type Steps interface {
	positionSteps
	fenceSteps
	replicaSteps
	semiSyncSteps
	channelSteps
}

type positionSteps interface {
	// Logged returns the transactions of the binary log, with the commits that wait.
	Logged(ctx context.Context, c *Session) (string, error)
	// Applied returns the position that replication has reached.
	Applied(ctx context.Context, c *Session) (string, error)
	// AddPositions fills in the GTIDs of b. r is nil for RoleMaster.
	AddPositions(ctx context.Context, c *Session, b *Binlog, r *Replication) error
	// BinlogEnd returns ErrBinlogOff without a binary log.
	BinlogEnd(ctx context.Context, c *Session) (file string, position uint64, err error)
	// MayRotate refuses a rotation that would block the server.
	MayRotate(ctx context.Context, c *Session) error
}

type fenceSteps interface {
	// Fenced reports whether Statements.Fence is in force.
	Fenced(ctx context.Context, c *Session) (bool, error)
	// ExecBounded runs a statement that has either ended or failed after bound, whatever becomes of ctx.
	ExecBounded(ctx context.Context, c *Session, bound time.Duration, what, statement string) error
	// BeforeFence runs while clients still write. It checks for refusals, and stops the scheduler.
	// sweep runs after the fence, and ends what could still write.
	BeforeFence(ctx context.Context, c *Session, res *FenceResult) (sweep func() error, err error)
	// BeforeReopening runs in the promotion of a read-only server that has no source.
	BeforeReopening(ctx context.Context, c *Session) error
	// NoEvents returns the reason why WakeEvents cannot work on this server, or "".
	NoEvents(ctx context.Context, c *Session) (string, error)
	// Blockers names the sessions that may hold a global lock.
	Blockers(ctx context.Context, c *Session) (string, error)
}

type replicaSteps interface {
	// StopReceiver stops the IO thread.
	StopReceiver(ctx context.Context, c *Session) error
	// Received returns the positions of a replica.
	Received(ctx context.Context, c *Session) (Received, error)
	// StopDrained stops the applier of a replica that receives nothing, and has applied everything.
	StopDrained(ctx context.Context, c *Session) error
	// StopApplier is StopDrained for a replica that stays one. It refuses a position that overstates what the server has.
	StopApplier(ctx context.Context, c *Session) error
	// ChangeSource returns the statement that points a stopped replica at src. It holds a password.
	ChangeSource(ctx context.Context, src Source) (string, error)
	// Follow is the operation, under the change lock.
	Follow(ctx context.Context, c *Session, src Source, f *Following) error
	// ParsePosition refuses the other flavor's text.
	ParsePosition(text string) (gtid.Set, error)
	// Await waits inside the server, for at most slice.
	Await(ctx context.Context, c *Session, want gtid.Set, slice time.Duration) (reached bool, err error)
	// Reached refuses a position that overstates what the server has. r may be nil.
	Reached(ctx context.Context, c *Session, r *Replication) error
	// Holders picks the clients that are likely to hold the lock which the applier waits for.
	Holders(ctx context.Context, c *Session, b Blockade) []Locker
}

type semiSyncSteps interface {
	// Status reads status variables. Both the names and the result's keys are in MariaDB's spelling. c may be on another server.
	Status(ctx context.Context, c *Session, what string, names ...string) (Record, error)
	// SetSource turns the semi-sync source on, with sound settings, or off.
	SetSource(ctx context.Context, c *Session, what string, on bool) error
	// StopSource turns the semi-sync source off, unless that would release a client's commit (R22).
	StopSource(ctx context.Context, c *Session) error
	// SetReplica sets whether the IO thread's next connection acknowledges.
	SetReplica(ctx context.Context, c *Session, on bool) error
	// LoggedBefore asks a replica's source for a set that covers everything before the IO thread's position.
	LoggedBefore(ctx context.Context, source *Session, r *Replication) (gtid.Set, error)
}

// The semi-sync status variables, as Steps.Status takes them.
const (
	StatusClients       = "Rpl_semi_sync_master_clients"
	StatusWaitSessions  = "Rpl_semi_sync_master_wait_sessions"
	StatusReplicaActive = "Rpl_semi_sync_slave_status"
)
