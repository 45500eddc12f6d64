package mysql8

import "github.com/zerokeeper/zero/agent/internal/database/core"

// backlogStatements asks the performance schema, because the agent has no privilege on the application's tables.
// A statement that holds no handle, such as DROP TABLE, is known by its metadata lock.
var backlogStatements = core.BacklogStatements{
	Tables: `t.PROCESSLIST_ID AS ID, l.OBJECT_SCHEMA AS db, l.OBJECT_NAME AS name FROM performance_schema.threads t
JOIN performance_schema.metadata_locks l ON l.OWNER_THREAD_ID = t.THREAD_ID AND l.OBJECT_TYPE = 'TABLE'
WHERE t.` + applierThreads + ` AND (l.LOCK_TYPE NOT IN ('SHARED_READ','SHARED_WRITE') OR EXISTS (SELECT 1 FROM performance_schema.table_handles h
WHERE h.OWNER_THREAD_ID = t.THREAD_ID AND h.OBJECT_SCHEMA = l.OBJECT_SCHEMA AND h.OBJECT_NAME = l.OBJECT_NAME)) ORDER BY db, name`,
	Keyless: `COUNT(*) > 0 AND SUM(INDEX_NAME <=> 'PRIMARY') = 0 FROM performance_schema.table_io_waits_summary_by_index_usage
WHERE OBJECT_TYPE = 'TABLE' AND OBJECT_SCHEMA = ? AND OBJECT_NAME = ?`,
}
