package dbserver

import (
	"context"
	"fmt"
	"time"
)

// LongWrites names the sessions whose transaction writes or locks rows, or changes a table, and has at least that age.
func (a Admin) LongWrites(ctx context.Context, age time.Duration) (sessions []string, _ error) {
	// trx_started is in the system's zone. A prepared XA transaction without a session is left out, because nobody would end it.
	results, err := a.query(ctx, "SET time_zone = 'SYSTEM'", fmt.Sprintf(`SELECT p.ID AS id, p.USER AS user
FROM information_schema.INNODB_TRX t JOIN information_schema.PROCESSLIST p ON p.ID = t.trx_mysql_thread_id
WHERE t.trx_started <= NOW() - INTERVAL %.0f SECOND
AND (t.trx_rows_modified + t.trx_lock_structs > 0 OR UPPER(p.INFO) REGEXP '^[[:space:]]*(ALTER|CREATE|OPTIMIZE)') ORDER BY 1`, age.Seconds()))
	if err != nil {
		return nil, err
	}
	for _, r := range results[1] {
		sessions = append(sessions, r["id"]+" of "+r["user"])
	}
	return sessions, nil
}
