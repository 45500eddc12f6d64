package mysql8

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// committing is the state of a commit in flight. Of a group of commits that waits for an acknowledgement, only the
// leader shows that wait (H2).
const committing = "waiting for handler commit"

var commitWaits = map[string]string{
	"Waiting for commit lock":      core.WaitsForLock,
	"Waiting for global read lock": core.WaitsForLock,
}

// commitsQuery tells statements apart by their sessions if the server does not record statements. It leaves out the
// background threads, which keep the state of their last commit for good.
const commitsQuery = `SELECT IFNULL((SELECT MIN(s.STATEMENT_ID) FROM performance_schema.events_statements_current s
WHERE s.THREAD_ID = t.THREAD_ID), t.THREAD_ID) AS QUERY_ID, t.THREAD_OS_ID AS TID, t.PROCESSLIST_STATE AS STATE
FROM performance_schema.threads t
WHERE t.PROCESSLIST_ID IS NOT NULL AND t.PROCESSLIST_COMMAND NOT IN ('Sleep','Daemon') AND t.PROCESSLIST_STATE IN
('` + committing + `','Waiting for commit lock','Waiting for global read lock')`

func (steps) Blockers(ctx context.Context, c *core.Session) (string, error) {
	list, err := c.Query(ctx, "look for who holds the global lock", `SELECT PROCESSLIST_ID AS ID, PROCESSLIST_USER AS USER,
PROCESSLIST_HOST AS HOST, PROCESSLIST_COMMAND AS COMMAND, LEFT(PROCESSLIST_INFO, 80) AS INFO,
DATE_FORMAT(NOW() - INTERVAL PROCESSLIST_TIME SECOND, '%H:%i') AS SINCE FROM performance_schema.threads WHERE THREAD_ID IN
(SELECT OWNER_THREAD_ID FROM performance_schema.metadata_locks WHERE OBJECT_TYPE IN ('GLOBAL','COMMIT') AND LOCK_TYPE = 'SHARED')
ORDER BY PROCESSLIST_TIME DESC`)
	if err != nil {
		return "", err
	}
	return core.DescribeBlockers(list), nil
}

// lockersQuery gives no age, because an applier's time is that of the source's transaction.
const lockersQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE, 0 AS ms, t.trx_state AS trx
FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.ID
WHERE p.ID <> CONNECTION_ID()`

// holdersQuery lists the sessions whose row locks or metadata locks an applier waits for. A plain reader's or writer's
// metadata lock is in the way only of an exclusive one.
const holdersQuery = `SELECT holder.trx_mysql_thread_id AS ID FROM performance_schema.data_lock_waits w
JOIN performance_schema.threads t ON t.THREAD_ID = w.REQUESTING_THREAD_ID AND t.` + applierThreads + `
JOIN information_schema.INNODB_TRX holder ON holder.trx_id = w.BLOCKING_ENGINE_TRANSACTION_ID
UNION SELECT owner.PROCESSLIST_ID FROM performance_schema.metadata_locks w
JOIN performance_schema.threads t ON t.THREAD_ID = w.OWNER_THREAD_ID AND t.` + applierThreads + `
JOIN performance_schema.metadata_locks h ON h.OBJECT_TYPE = w.OBJECT_TYPE AND h.OBJECT_SCHEMA <=> w.OBJECT_SCHEMA AND h.OBJECT_NAME <=> w.OBJECT_NAME
JOIN performance_schema.threads owner ON owner.THREAD_ID = h.OWNER_THREAD_ID
WHERE w.LOCK_STATUS = 'PENDING' AND (w.LOCK_TYPE = 'EXCLUSIVE' OR h.LOCK_TYPE NOT IN ('INTENTION_EXCLUSIVE','SHARED_HIGH_PRIO','SHARED_READ','SHARED_WRITE'))`

// Holders asks the server, which names them. If it cannot, every client with an open transaction is suspect.
func (t steps) Holders(ctx context.Context, c *core.Session, b core.Blockade) []core.Locker {
	named, err := c.Query(ctx, "look for who blocks the applier", holdersQuery)
	if err != nil {
		t.Log.Debug("the holders of the lock are not known", "error", err)
	}
	return slices.DeleteFunc(slices.Clone(b.Clients), func(p core.Locker) bool {
		if err != nil {
			return p.Trx == ""
		}
		return !slices.ContainsFunc(named, func(r core.Record) bool { return r.Uint("ID") == p.ID })
	})
}

var lockStatements = core.LockStatements{
	Select: "SELECT /*+ MAX_EXECUTION_TIME(2000) SET_VAR(sql_big_selects=1) */ ",
	RowWaits: `REQUESTING_ENGINE_LOCK_ID AS wanted, BLOCKING_ENGINE_TRANSACTION_ID AS holder FROM performance_schema.data_lock_waits
ORDER BY BLOCKING_ENGINE_TRANSACTION_ID IN (SELECT trx_id FROM information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT')`,
	Metadata: `t.PROCESSLIST_ID AS ID, l.OBJECT_TYPE AS type, l.OBJECT_SCHEMA AS db, l.OBJECT_NAME AS name, l.LOCK_TYPE AS mode,
l.LOCK_STATUS = 'PENDING' AS pending FROM performance_schema.metadata_locks l LEFT JOIN performance_schema.threads t ON t.THREAD_ID = l.OWNER_THREAD_ID
WHERE l.OBJECT_TYPE NOT IN ('USER LEVEL LOCK','LOCKING SERVICE') AND l.LOCK_STATUS IN ('GRANTED','PENDING')`,
}
