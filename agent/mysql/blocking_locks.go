package mysql

import (
	"context"
	"fmt"
	"time"
)

// lockPatience is how long a failover waits for a lock on the replica before killing the holders.
const lockPatience = time.Second

const whyBlocksApplier = "may hold a lock that the replica waits for"

// The applier waits for locks like any session. An ALTER waits for open transactions that read the table, and
// everything waits for a backup's global lock. The server does not name the holders.
const (
	applierLockedQuery = `SELECT (SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND STATE LIKE 'Waiting for % lock' AND TIME >= 1)
+ (SELECT COUNT(*) FROM information_schema.INNODB_TRX t JOIN information_schema.PROCESSLIST p ON p.ID = t.trx_mysql_thread_id
WHERE p.USER = 'system user' AND t.trx_wait_started <= NOW() - INTERVAL 1 SECOND)`

	lockHoldersQuery = `SELECT p.ID, p.USER, p.HOST FROM information_schema.PROCESSLIST p
WHERE p.ID <> CONNECTION_ID() AND p.USER NOT IN ('system user','event_scheduler', ?) AND p.COMMAND IN ('Query','Sleep','Execute')
AND (EXISTS (SELECT 1 FROM information_schema.INNODB_TRX t WHERE t.trx_mysql_thread_id = p.ID)
OR EXISTS (SELECT 1 FROM mysql.global_priv g WHERE g.User = p.USER AND JSON_VALUE(g.Priv, '$.access') & ? > 0)
AND EXISTS (SELECT 1 FROM information_schema.PROCESSLIST b WHERE b.USER = 'system user' AND b.STATE = 'Waiting for backup lock'))`
)

// clearWay kills the possible lock holders once the applier has waited a second for a lock. In a failover or a change
// of primary all writes wait for the replica, so a failed reader is the lesser harm.
func (s *Server) clearWay(ctx context.Context, c *session) error {
	locked, err := c.value(ctx, "look whether the applier waits for a lock", applierLockedQuery)
	if err != nil || locked == "0" {
		return err
	}
	rows, err := c.query(ctx, "look for who may hold it", lockHoldersQuery, s.cfg.User, accessReload)
	if err != nil {
		return err
	}
	list := make([]Killed, len(rows))
	for i, r := range rows {
		list[i] = Killed{ID: r.uint("ID"), User: r["USER"], Host: r["HOST"], Why: whyBlocksApplier}
	}
	if err := c.kill(ctx, list); err != nil {
		return fmt.Errorf("clear the applier's way: %w", err)
	}
	if len(list) > 0 {
		s.log.Warn("killed sessions that may block the replica's applier, because writes wait for this replica", "sessions", list)
	}
	return nil
}
