package mysql8

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// dumpThreadsQuery reads the user variables that a replica sets before its dump. The join's order keeps the server from
// collecting the variables of all other sessions.
const dumpThreadsQuery = `SELECT t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user, t.PROCESSLIST_HOST AS host,
MAX(IF(v.VARIABLE_NAME IN ('replica_uuid','slave_uuid'), LEFT(v.VARIABLE_VALUE, 36), '')) AS uuid,
MAX(v.VARIABLE_NAME IN ('rpl_semi_sync_replica','rpl_semi_sync_slave') AND v.VARIABLE_VALUE != '0') AS acknowledges
FROM performance_schema.threads t STRAIGHT_JOIN performance_schema.user_variables_by_thread v FORCE INDEX (PRIMARY) ON v.THREAD_ID = t.THREAD_ID
WHERE t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%' GROUP BY 1, 2, 3 HAVING uuid != '' ORDER BY 1 DESC`

// DumpThreads lists the dump threads with their replicas' server_uuid, the newest first.
func (Dialect) DumpThreads(ctx context.Context, c *core.Session) ([]core.DumpThread, error) {
	rows, err := c.Query(ctx, "list dump threads", dumpThreadsQuery)
	threads := make([]core.DumpThread, len(rows))
	for i, r := range rows {
		session := core.Killed{ID: r.Uint("id"), User: r["user"], Host: r["host"]}
		threads[i] = core.DumpThread{Session: session, UUID: r["uuid"], Acknowledges: r.Uint("acknowledges") == 1}
	}
	return threads, err
}

// StuckDumps lists nothing, because MySQL does not show that it has told a dump thread to end.
func (Dialect) StuckDumps(context.Context, *core.Session) ([]core.Killed, error) { return nil, nil }
