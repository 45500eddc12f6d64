package mysql

import "github.com/zerokeeper/zero/agent/internal/database/core"

// ErrNotReceived is returned by AcknowledgeReceived if the replica cannot vouch for its position. Nothing was
// acknowledged.
var ErrNotReceived = core.ErrNotReceived

var (
	// ErrUnreachable is returned if no connection could be made: nothing was changed.
	ErrUnreachable = core.ErrUnreachable
	// ErrUnknown is returned if a statement got no answer. The statement may have run, or may still run: check State.
	ErrUnknown = core.ErrUnknown
	// ErrUnsupported is returned if the server is not one that zero drives.
	ErrUnsupported = core.ErrUnsupported
	// ErrNotReplica is returned if the server has no source.
	ErrNotReplica = core.ErrNotReplica
	// ErrStillReplica is returned by Unfence if the server has a source.
	ErrStillReplica = core.ErrStillReplica
	// ErrMultiSource is returned if the server has named replication connections.
	ErrMultiSource = core.ErrMultiSource
	// ErrNotGTID is returned if replication does not use slave_pos.
	ErrNotGTID = core.ErrNotGTID
	// ErrBinlogOff is returned if the server writes no binary log.
	ErrBinlogOff = core.ErrBinlogOff
	// ErrFenceTimeout is returned if the server could not be fenced within its bound.
	ErrFenceTimeout = core.ErrFenceTimeout
	// ErrWaitingForAck is returned if a session waits for a semi-sync
	// acknowledgement. Killing or releasing it would commit what no replica has.
	ErrWaitingForAck = core.ErrWaitingForAck
	// ErrPreparedXA is returned by Fence if XA transactions are prepared.
	ErrPreparedXA = core.ErrPreparedXA
	// ErrEventsEnabled is returned by Fence if events could run and the agent may not stop the scheduler.
	ErrEventsEnabled = core.ErrEventsEnabled
	// ErrFencedMeanwhile is returned if SetReadOnly came in while the server was being made writable.
	ErrFencedMeanwhile = core.ErrFencedMeanwhile
	// ErrRelayNotDrained is returned by Promote if the relay log has unapplied transactions.
	ErrRelayNotDrained = core.ErrRelayNotDrained
	// ErrPositionTimeout is returned if a position was not reached in time.
	ErrPositionTimeout = core.ErrPositionTimeout
	// ErrErrant is returned if the server has transactions that its source lacks.
	ErrErrant = core.ErrErrant
	// ErrPurged is returned if the source has purged binary logs that the replica needs.
	ErrPurged = core.ErrPurged
	// ErrSourceUnreachable is returned if the replica cannot connect to its source.
	ErrSourceUnreachable = core.ErrSourceUnreachable
	// ErrUnresolved is returned if the source's name does not resolve on the replica's host.
	ErrUnresolved = core.ErrUnresolved
	// ErrHostBlocked is returned if a server blocks a host after too many aborted connections.
	ErrHostBlocked = core.ErrHostBlocked
	// ErrNoErrants is returned by TakeBack if the server has nothing that its source lacks.
	ErrNoErrants = core.ErrNoErrants
	// ErrLogin is returned if a server refuses an account, or a host.
	ErrLogin = core.ErrLogin
	// ErrReplicationLogin is returned if the source refuses the replication account.
	ErrReplicationLogin = core.ErrReplicationLogin
	// ErrTLS is returned if a login to another server, or replication from it, fails because of TLS.
	ErrTLS = core.ErrTLS
	// ErrSameServerID is returned if the source has the server's own server_id.
	ErrSameServerID = core.ErrSameServerID
	// ErrReplication is returned for any other replication error.
	ErrReplication = core.ErrReplication
)

// ErrBadGTID is returned for text that is not a MariaDB GTID list.
var ErrBadGTID = core.ErrBadGTID

// ErrBadLiteral is returned for a replication setting that is too long, is invalid UTF-8, or has control characters.
// Control characters would break the line-oriented master.info.
var ErrBadLiteral = core.ErrBadLiteral

var (
	// ErrNoProcess is returned if the server's process cannot be found.
	ErrNoProcess = core.ErrNoProcess
	// ErrCannotKill is returned if the agent may not kill the server's process.
	ErrCannotKill = core.ErrCannotKill
)

// ErrErrantData is returned by TakeBack if an errant transaction carries data.
var ErrErrantData = core.ErrErrantData

// ErrEventsAsleep is returned by WakeEvents if events that are to run stay disabled.
var ErrEventsAsleep = core.ErrEventsAsleep

// ErrFiltered means that a replica's filters forbid a backup, an archive or a clone of it.
var ErrFiltered = core.ErrFiltered
