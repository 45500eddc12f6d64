package mariadb

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const commitsQuery = `SELECT QUERY_ID, TID, STATE FROM information_schema.PROCESSLIST
WHERE STATE IN ('Commit','Waiting for backup lock','Waiting for someone to free space')`

// blockers names the sessions that may hold a global lock, since the server does not name the holder. The lock needs
// RELOAD, which applications lack.
func (c *session) blockers(ctx context.Context, own string) (string, error) {
	list, err := c.Query(ctx, "look for who holds the global lock", `SELECT p.ID, p.USER, p.HOST, p.COMMAND, LEFT(p.INFO, 80) AS INFO,
DATE_FORMAT(NOW() - INTERVAL p.TIME SECOND, '%H:%i') AS SINCE FROM information_schema.PROCESSLIST p
WHERE p.USER <> ? AND p.STATE <> 'Waiting for backup lock' AND p.COMMAND IN ('Query','Sleep','Execute')
AND EXISTS (SELECT 1 FROM mysql.global_priv g WHERE g.User = p.USER AND JSON_VALUE(g.Priv, '$.access') & ? > 0) ORDER BY p.TIME DESC`, own, accessReload)
	if err != nil {
		return "", err
	}
	return core.DescribeBlockers(list), nil // a holder that has RELOAD through a role is not found
}
