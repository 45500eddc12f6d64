package mysql

import (
	"context"
	"database/sql"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/database/mariadb"
)

// MariaDBBypass names the accounts that can write in spite of read_only on any MariaDB server from 10.4 on. The session must be
// able to read the grant tables. timeout bounds each statement.
func MariaDBBypass(ctx context.Context, conn *sql.Conn, v Version, timeout time.Duration) ([]string, error) {
	return mariadb.BypassAt(ctx, &core.Session{Conn: conn, Timeout: timeout}, v)
}
