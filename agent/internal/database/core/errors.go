package core

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/gtid"
)

var (
	// ErrUnreachable is returned if no connection could be made: nothing was changed.
	ErrUnreachable = errors.New("database server not reachable")
	// ErrUnknown is returned if a statement got no answer. The statement may have run, or may still run: check State.
	ErrUnknown = errors.New("outcome unknown")
	// ErrUnsupported is returned if the server is not one that zero drives.
	ErrUnsupported = errors.New("unsupported database server")

	// ErrNotReplica is returned if the server has no source.
	ErrNotReplica = errors.New("server is not a replica")
	// ErrStillReplica is returned by Unfence if the server has a source.
	ErrStillReplica = errors.New("server still is a replica")
	// ErrMultiSource is returned if the server has named replication connections.
	ErrMultiSource = errors.New("server has named replication connections")
	// ErrNotGTID is returned if replication does not use slave_pos.
	ErrNotGTID = errors.New("replication does not use MASTER_USE_GTID=slave_pos")
	// ErrBinlogOff is returned if the server writes no binary log.
	ErrBinlogOff = errors.New("binary log is off")

	// ErrFenceTimeout is returned if the server could not be fenced within its bound.
	ErrFenceTimeout = errors.New("not fenced in time")
	// ErrWaitingForAck is returned if a session waits for a semi-sync
	// acknowledgement. Killing or releasing it would commit what no replica has.
	ErrWaitingForAck = errors.New("a session waits for a semi-sync acknowledgement")
	// ErrPreparedXA is returned by Fence if XA transactions are prepared.
	ErrPreparedXA = errors.New("prepared XA transactions exist")
	// ErrEventsEnabled is returned by Fence if events could run and the agent may not stop the scheduler.
	ErrEventsEnabled = errors.New("scheduled events are enabled")
	// ErrFencedMeanwhile is returned if SetReadOnly came in while the server was being made writable.
	ErrFencedMeanwhile = errors.New("the server was fenced meanwhile")

	// ErrRelayNotDrained is returned by Promote if the relay log has unapplied transactions.
	ErrRelayNotDrained = errors.New("relay log not drained")
	// ErrPositionTimeout is returned if a position was not reached in time.
	ErrPositionTimeout = errors.New("position not reached in time")
	// ErrErrant is returned if the server has transactions that its source lacks.
	ErrErrant = errors.New("errant transactions")
	// ErrPurged is returned if the source has purged binary logs that the replica needs.
	ErrPurged = errors.New("source has purged binary logs that are needed")
	// ErrSourceUnreachable is returned if the replica cannot connect to its source.
	ErrSourceUnreachable = errors.New("source not reachable")
	// ErrUnresolved is returned if the source's name does not resolve on the replica's host.
	ErrUnresolved = fmt.Errorf("%w: its name does not resolve here", ErrSourceUnreachable)
	// ErrHostBlocked is returned if a server blocks a host after too many aborted connections.
	ErrHostBlocked = errors.New("the server blocks this host")
	// ErrNoErrants is returned by TakeBack if the server has nothing that its source lacks.
	ErrNoErrants = errors.New("there are none in the binary log")
	// ErrLogin is returned if a server refuses an account, or a host.
	ErrLogin = errors.New("login refused")
	// ErrReplicationLogin is returned if the source refuses the replication account.
	ErrReplicationLogin = errors.New("source refuses the replication account")
	// ErrTLS is returned if a login to another server, or replication from it, fails because of TLS.
	ErrTLS = errors.New("TLS fails")
	// ErrSameServerID is returned if the source has the server's own server_id.
	ErrSameServerID = errors.New("source has the same server_id")
	// ErrReplication is returned for any other replication error.
	ErrReplication = errors.New("replication error")
)

// The error numbers that the flavors distinguish.
const (
	NumUnknownThread   = 1094 // ER_NO_SUCH_THREAD
	NumUnknownRelayLog = 1220 // ER_ERROR_WHEN_EXECUTING_COMMAND
	NumSpecificAccess  = 1227 // ER_SPECIFIC_ACCESS_DENIED_ERROR
	NumLockWaitTimeout = 1205 // ER_LOCK_WAIT_TIMEOUT
	numUnknownVariable = 1193 // ER_UNKNOWN_SYSTEM_VARIABLE
	NumInterrupted     = 1317 // ER_QUERY_INTERRUPTED
	NumConnKilled      = 1927 // ER_CONNECTION_KILLED
	NumStatementTime   = 1969 // ER_STATEMENT_TIMEOUT

	// numPluginNotLoaded is ER_PLUGIN_IS_NOT_LOADED. MySQL 8.4 draws a plugin for an unknown account, and may draw a disabled one.
	numPluginNotLoaded = 1524

	NumAccessDenied  = 1045 // ER_ACCESS_DENIED_ERROR
	NumFatalRead     = 1236 // ER_MASTER_FATAL_ERROR_READING_BINLOG
	NumFatalSlave    = 1593 // ER_SLAVE_FATAL_ERROR
	NumGTIDOrder     = 1950 // ER_GTID_STRICT_OUT_OF_ORDER
	NumDBAccess      = 1044 // ER_DBACCESS_DENIED_ERROR
	NumHostForbidden = 1130 // ER_HOST_NOT_PRIVILEGED
	NumHostBlocked   = 1129 // ER_HOST_IS_BLOCKED
	NumCannotConnect = 2003 // CR_CONN_HOST_ERROR
	NumUnknownHost   = 2005 // CR_UNKNOWN_HOST
	NumServerLost    = 2013 // CR_SERVER_LOST
	NumTLS           = 2026 // CR_SSL_CONNECTION_ERROR
	NumInsecure      = 3159 // ER_SECURE_TRANSPORT_REQUIRED
	NumTooManyConns  = 1040 // ER_CON_COUNT_ERROR
	NumShutdown      = 1053 // ER_SERVER_SHUTDOWN

	// MySQL's receiver reports these.
	numAuthPlugin   = 2061  // CR_AUTH_PLUGIN_ERR
	numSourceFatal  = 13114 // ER_SERVER_SOURCE_FATAL_ERROR_READING_BINLOG
	numReplicaFatal = 13117 // ER_REPLICA_FATAL_ERROR
)

// ErrNumber is the server's error number, 0 if err is not an answer of the server.
func ErrNumber(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return e.Number
	}
	return 0
}

// Answered reports whether the server refused a statement or a login, which proves that the server is not hung. The end
// of a session, as in a shutdown, is no refusal.
func Answered(err error) bool {
	n := ErrNumber(err)
	return n != 0 && n != NumShutdown && n != NumConnKilled
}

// ExecError wraps the error of a modifying statement. The outcome is unknown unless the server clearly refused.
func ExecError(what string, err error) error {
	switch ErrNumber(err) {
	case 0, NumInterrupted, NumConnKilled, NumShutdown:
		return fmt.Errorf("%s: %w: %w", what, ErrUnknown, err)
	}
	return fmt.Errorf("%s: %w", what, err)
}

// PositionTimeoutError says how far the server was when time ran out.
type PositionTimeoutError struct {
	Want   string        // the position that was waited for
	Have   string        // gtid_slave_pos at the end
	Behind time.Duration // Seconds_Behind_Master; negative when unknown
	Waited time.Duration
	// Working reports that the applier was still making progress.
	Working bool
	// Lock describes the lock that the applier waits for; empty: none.
	Lock string
}

func (e *PositionTimeoutError) Error() string {
	behind := "unknown"
	if e.Behind >= 0 {
		behind = e.Behind.String()
	}
	text := fmt.Sprintf("%s: waited %s for %s, applied %s, behind %s",
		ErrPositionTimeout, e.Waited.Round(time.Millisecond), e.Want, OrNone(e.Have), behind)
	if e.Working {
		text += ", and still at work"
	}
	if e.Lock != "" {
		text += ": " + e.Lock
	}
	return text
}

// Is makes the error match ErrPositionTimeout.
func (e *PositionTimeoutError) Is(target error) bool { return target == ErrPositionTimeout }

// RelayNotDrainedError holds the received and the applied position.
type RelayNotDrainedError struct {
	Received, Applied string
}

func (e *RelayNotDrainedError) Error() string {
	return fmt.Sprintf("%s: received %s, applied %s: drain it first", ErrRelayNotDrained, OrNone(e.Received), OrNone(e.Applied))
}

// Is makes the error match ErrRelayNotDrained.
func (e *RelayNotDrainedError) Is(target error) bool { return target == ErrRelayNotDrained }

// ErrantError lists the transactions that the source lacks. Transactions reads them on both flavors.
type ErrantError struct {
	GTIDs []GTID   // on MariaDB: the last errant transaction of each origin
	Set   gtid.Set // counts only without GTIDs
}

// NewErrantError returns the error for a known set of either flavor.
func NewErrantError(errant gtid.Set) *ErrantError {
	return &ErrantError{GTIDs: Entries(errant), Set: errant}
}

// Transactions returns the errant transactions as a MariaDB state or a MySQL set.
func (e *ErrantError) Transactions() gtid.Set {
	if len(e.GTIDs) == 0 {
		return e.Set
	}
	ids := make([]gtid.ID, len(e.GTIDs))
	for i, g := range e.GTIDs {
		ids[i] = gtid.ID(g)
	}
	return gtid.StateOf(ids...)
}

func (e *ErrantError) Error() string {
	return fmt.Sprintf("%s: %s, which its source lacks", ErrErrant, cmp.Or(JoinGTIDs(e.GTIDs), e.Set.String()))
}

// Is makes the error match ErrErrant.
func (e *ErrantError) Is(target error) bool { return target == ErrErrant }

// ReplicationError is an error of a replica's thread.
type ReplicationError struct {
	Thread string // io or sql
	Errno  uint
	Text   string // the receiver's message, or Replication.SQLError
}

func (e *ReplicationError) Error() string {
	return fmt.Sprintf("%s thread: %s: %d %s", e.Thread, e.kind(), e.Errno, e.Text)
}

// Unwrap gives the sentinel that the error number and text stand for.
func (e *ReplicationError) Unwrap() error { return e.kind() }

func (e *ReplicationError) kind() error {
	switch e.Errno {
	case NumGTIDOrder:
		return ErrErrant
	case NumFatalRead, numSourceFatal:
		switch {
		case strings.Contains(e.Text, "not in the master's binlog"), strings.Contains(e.Text, "missing the GTID"), strings.Contains(e.Text, "has more GTIDs than"):
			return ErrErrant
		case strings.Contains(e.Text, "purged"), strings.Contains(e.Text, "Could not find"):
			return ErrPurged
		}
	case NumFatalSlave, numReplicaFatal:
		if strings.Contains(e.Text, "equal MariaDB server ids") || strings.Contains(e.Text, "equal MySQL server ") {
			return ErrSameServerID
		}
	case NumAccessDenied, NumDBAccess, NumHostForbidden, numAuthPlugin, numPluginNotLoaded:
		return ErrReplicationLogin
	case NumTLS, NumInsecure:
		return ErrTLS
	case NumHostBlocked:
		return ErrHostBlocked
	case NumUnknownHost:
		return ErrUnresolved
	case 2002, NumCannotConnect, NumServerLost, NumTooManyConns, NumShutdown:
		return ErrSourceUnreachable
	}
	return ErrReplication
}

func OrNone(s string) string {
	if s == "" {
		return "nothing"
	}
	return s
}

// ErrEventsAsleep is returned by WakeEvents if events that are to run stay disabled.
var ErrEventsAsleep = errors.New("events that ran on the old primary are disabled here")
