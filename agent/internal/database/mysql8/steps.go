package mysql8

import (
	"context"
	"strings"
	"syscall"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// wakeSignal only interrupts a wait. The server sends it to its own threads.
const wakeSignal = syscall.SIGALRM

// The threads of replication, under their current and their former names.
const (
	threadsWhere      = "SELECT THREAD_OS_ID AS TID FROM performance_schema.threads WHERE "
	receiverThread    = "NAME IN ('thread/sql/replica_io','thread/sql/slave_io')"
	coordinatorThread = "NAME IN ('thread/sql/replica_sql','thread/sql/slave_sql')"
	applierThreads    = "NAME IN ('thread/sql/replica_sql','thread/sql/slave_sql','thread/sql/replica_worker','thread/sql/slave_worker')"
)

var statements = core.Statements{
	Fence:         fenceStatement,
	NetTimeout:    "replica_net_timeout",
	StartReceiver: startReceiver,
	StartApplier:  startApplier,
	ResetSource:   "RESET REPLICA ALL",
	PrepareDump: "SET @source_binlog_checksum=@@global.binlog_checksum, @master_binlog_checksum=@@global.binlog_checksum, " +
		"@rpl_semi_sync_replica=1, @rpl_semi_sync_slave=1",
	Commits:     commitsQuery,
	CommitWaits: commitWaits,
	Appliers:    threadsWhere + applierThreads,
	Lockers:     lockersQuery,
	Locks:       lockStatements,
	Backlog:     backlogStatements,
	Channel:     channelStatements,
	PreparedXA:  "XA RECOVER CONVERT XID",
	History:     "REPLACE(@@global.gtid_executed, CHAR(10), '')",
	RedoEnd:     "Innodb_redo_log_current_lsn",
	SleepingEvents: `SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, DEFINER AS definer, CHARACTER_SET_CLIENT AS cs, COLLATION_CONNECTION AS co
FROM information_schema.EVENTS WHERE STATUS NOT IN ('ENABLED','DISABLED') ORDER BY 1, 2`, // the third status has two spellings
}

// steps is MySQL's core.Steps, which documents the methods. They are in the files of their subjects.
type steps struct{ *Server }

func (t steps) StopApplier(ctx context.Context, c *core.Session) error { return t.StopDrained(ctx, c) }

func (t steps) ChangeSource(ctx context.Context, src core.Source) (string, error) {
	options, err := t.sourceOptions(ctx, src)
	return changeSource + strings.Join(options, ", "), err
}

func (t steps) NoEvents(ctx context.Context, c *core.Session) (string, error) {
	return t.noEvents(ctx, c)
}
