package routines

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// An idle session outside a transaction has a metadata lock only for GET_LOCK, LOCK TABLES, HANDLER or a backup lock.
const (
	// mariaDBLocks gives NULL as mysqlLocks does.
	mariaDBLocks = `SELECT IF(SUM(PROCESSLIST_ID=CONNECTION_ID() AND OWNER_THREAD_ID IS NOT NULL) AND SUM(PROCESSLIST_ID=%[1]d),
SUM(PROCESSLIST_ID=%[1]d AND OWNER_THREAD_ID IS NOT NULL),NULL)
FROM performance_schema.threads LEFT JOIN performance_schema.metadata_locks ON OWNER_THREAD_ID=THREAD_ID WHERE PROCESSLIST_ID IN (CONNECTION_ID(),%[1]d) LIMIT 1`
	// pluginLocks is for a MariaDB server that has not been restarted with performance_schema yet.
	pluginLocks = "SELECT COUNT(*) FROM information_schema.METADATA_LOCK_INFO WHERE THREAD_ID=%d LIMIT 1"
	// mysqlLocks gives NULL unless performance_schema knows the thread, and lists the query's own lock on that table. The
	// table is empty if its instrument is off. The query also fails if the account could not list user variables afterwards.
	mysqlLocks = `SELECT IF(SUM(OWNER_THREAD_ID=PS_CURRENT_THREAD_ID()),SUM(OWNER_THREAD_ID=PS_THREAD_ID(%d)),NULL)
FROM performance_schema.metadata_locks
WHERE NOT EXISTS (SELECT VARIABLE_NAME FROM performance_schema.user_variables_by_thread WHERE THREAD_ID=0) LIMIT 1`
)

var errNotInstrumented = errors.New("performance_schema does not record the session's metadata locks")

// HoldsLocks reports whether the session on b has a lock. query runs on another connection to the same server.
func HoldsLocks(b *backend.Conn, query func(text string) ([][][]byte, error)) (bool, error) {
	if !b.MariaDB {
		return counts(query(fmt.Sprintf(mysqlLocks, b.ThreadID)))
	}
	locked, err := counts(query(fmt.Sprintf(mariaDBLocks, b.ThreadID)))
	if _, refused := errors.AsType[*packet.Error](err); !refused && !errors.Is(err, errNotInstrumented) {
		return locked, err
	}
	locked, ofPlugin := counts(query(fmt.Sprintf(pluginLocks, b.ThreadID)))
	if ofPlugin != nil {
		return false, fmt.Errorf("%w; %w", err, ofPlugin)
	}
	return locked, nil
}

func counts(rows [][][]byte, err error) (bool, error) {
	row, err := backend.OnlyRow(rows, err)
	if err != nil {
		return false, err
	}
	if row[0] == nil {
		return false, errNotInstrumented
	}
	return string(row[0]) != "0", nil
}

// LocksNeed says what HoldsLocks needs on the server of b.
func LocksNeed(b *backend.Conn) string {
	if b.MariaDB {
		return "performance_schema with its instrument for metadata locks, and SELECT on its metadata_locks and threads for the host group's user"
	}
	return "SELECT on metadata_locks and user_variables_by_thread of performance_schema for the host group's user"
}
