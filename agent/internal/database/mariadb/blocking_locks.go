package mariadb

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// MariaDB does not name the holders of a lock. An idle session shows no sign of its LOCK TABLES or HANDLER OPEN.

const backupLock = "Waiting for backup lock"

const (
	lockersQuery = `SELECT p.ID, p.USER, p.HOST, p.COMMAND, p.STATE, ROUND(p.TIME_MS) AS ms, t.trx_state AS trx
FROM information_schema.PROCESSLIST p LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.ID
WHERE p.ID <> CONNECTION_ID()`
	// The lock may be on the table of accounts itself.
	reloadersQuery = `SET STATEMENT lock_wait_timeout=0 FOR SELECT User FROM mysql.global_priv WHERE JSON_VALUE(Priv, '$.access') & ? > 0`
)

// likely lists the clients that show a sign of holding the lock. reloaders are the accounts that may take a global lock.
func likely(b core.Blockade, reloaders []string) []core.Locker {
	return slices.DeleteFunc(slices.Clone(b.Clients), func(p core.Locker) bool {
		older := p.Command != "Sleep" && p.Age >= b.Age
		return p.Trx == "" && (b.OnlyRows() || !older && !slices.Contains(reloaders, p.User))
	})
}

// reloaders lists the accounts that may take a global lock, if the applier waits for one.
func (s *Server) reloaders(ctx context.Context, c *session, b core.Blockade) (users []string) {
	if !slices.Contains(b.Locks, backupLock) {
		return nil
	}
	rows, err := c.Query(ctx, "look for who may take a global lock", reloadersQuery, accessReload)
	if err != nil {
		s.Log.Debug("the holder of the global lock is killed later, with every client", "error", err)
	}
	for _, r := range rows {
		users = append(users, r["User"])
	}
	return users
}

// recordedLocks has the requests that wait too, unlike the plugin. performance_schema lacks the SQL thread's ID. It has no indexes
// either, so the LIMIT makes the server copy the threads into a table that gets one.
const recordedLocks = `FROM performance_schema.metadata_locks l LEFT JOIN (SELECT THREAD_ID, IFNULL(PROCESSLIST_ID, p.ID) AS ID
FROM performance_schema.threads LEFT JOIN information_schema.PROCESSLIST p ON p.COMMAND = 'Slave_SQL' AND p.TID = THREAD_OS_ID LIMIT 1000000) t
ON t.THREAD_ID = l.OWNER_THREAD_ID
WHERE l.LOCK_STATUS IN ('GRANTED', 'PENDING')`

// lockStatements spells the types as a waiting session's state does, and the modes as MySQL does. Of the backup lock's modes, those of a backup count as shared.
var lockStatements = core.LockStatements{
	Select: "SET STATEMENT max_statement_time=2, sql_big_selects=1 FOR SELECT ",
	RowWaits: `DISTINCT requested_lock_id AS wanted, blocking_trx_id AS holder FROM information_schema.INNODB_LOCK_WAITS
ORDER BY blocking_trx_id IN (SELECT trx_id FROM information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT')`,
	Metadata: `t.ID, l.OBJECT_SCHEMA AS db, l.OBJECT_NAME AS name, l.LOCK_STATUS = 'PENDING' AS pending,
CASE WHEN l.OBJECT_TYPE = 'BACKUP' THEN 'Backup lock' WHEN l.OBJECT_TYPE = 'TABLE' THEN 'Table metadata lock'
WHEN l.OBJECT_TYPE IN ('SCHEMA', 'TRIGGER', 'EVENT') THEN CONCAT(l.OBJECT_TYPE, ' metadata lock') ELSE CONCAT('Stored ', l.OBJECT_TYPE, ' metadata lock') END AS type,
CASE WHEN l.LOCK_TYPE REGEXP '^BACKUP_(FTWRL|START|FLUSH|WAIT|BLOCK)' THEN 'SHARED' WHEN l.OBJECT_TYPE = 'BACKUP' THEN 'INTENTION_EXCLUSIVE'
ELSE l.LOCK_TYPE END AS mode ` + recordedLocks + ` AND l.OBJECT_TYPE <> 'USER LEVEL LOCK'`,
	PluginMetadata: `THREAD_ID AS ID, LOCK_TYPE AS type, TABLE_SCHEMA AS db, TABLE_NAME AS name, 0 AS pending,
CASE WHEN LOCK_MODE REGEXP '^MDL_BACKUP_(FTWRL|START|FLUSH|WAIT|BLOCK)' THEN 'SHARED' WHEN LOCK_TYPE = 'Backup lock' THEN 'INTENTION_EXCLUSIVE'
ELSE SUBSTRING(LOCK_MODE, 5) END AS mode FROM information_schema.METADATA_LOCK_INFO WHERE LOCK_TYPE <> 'User lock'`,
	KillIf: `IF EXISTS (SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = %[1]d AND %[2]s)
THEN KILL CONNECTION %[1]d; ELSE SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1094; END IF`,
}
