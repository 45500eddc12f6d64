package replay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// idKey is the unique key that consists of a table's AUTO_INCREMENT column alone. The zero value says that there is none, or
// that the account does not see the table.
type idKey struct {
	column  string
	primary bool // InnoDB may skip any other key under unique_checks=0
}

type table struct {
	server         gate.Primary
	database, name string
}

// rowsBetween returns the query for a row with one of these ids.
func (t table) rowsBetween(key idKey, first, last uint64) string {
	return fmt.Sprintf("SELECT 1 FROM %s.%s WHERE %s BETWEEN %d AND %d LIMIT 1",
		sqltext.QuoteName(t.database), sqltext.QuoteName(t.name), sqltext.QuoteName(key.column), first, last)
}

// idKeyOf asks on another connection, because a query would replace the session's counts and warnings.
func (r *Run) idKeyOf(ctx context.Context, t table) (key idKey, _ error) {
	err := r.Host.Wait(ctx, func(ctx context.Context) (err error) {
		key, err = r.Loss.round.idKey(ctx, t, func() (read idKey, err error) {
			err = r.Host.Aside(ctx, t.server, func(c *backend.Conn) (err error) {
				read, err = readIDKey(c, t, r.Timeout)
				return err
			})
			return read, err
		})
		return err
	})
	return key, asideError("read the keys of a table", err)
}

// idKey reads a table's key once for all sessions that share a catalog.
func (r *Round) idKey(ctx context.Context, t table, read func() (idKey, error)) (idKey, error) {
	select {
	case r.reading <- struct{}{}:
		defer func() { <-r.reading }()
	case <-ctx.Done():
		return idKey{}, context.Cause(ctx)
	}
	if key, known := r.idKeys[t]; known {
		return key, nil
	}
	key, err := read()
	if key.column != "" { // another account may see more
		r.idKeys[t] = key
	}
	return key, err
}

func readIDKey(c *backend.Conn, t table, timeout time.Duration) (idKey, error) {
	where := fmt.Sprintf(" WHERE TABLE_SCHEMA = _utf8mb4 X'%x' AND TABLE_NAME = _utf8mb4 X'%x'", t.database, t.name)
	rows, err := c.Query("SELECT INDEX_NAME = 'PRIMARY', CAST(MIN(COLUMN_NAME) AS BINARY) FROM information_schema.STATISTICS"+where+" AND NON_UNIQUE = 0 GROUP BY INDEX_NAME"+
		" HAVING COUNT(*) = 1 AND CAST(MIN(COLUMN_NAME) AS BINARY) = (SELECT CAST(COLUMN_NAME AS BINARY) FROM information_schema.COLUMNS"+where+
		" AND EXTRA LIKE '%auto_increment%') ORDER BY 1 DESC LIMIT 1", 2, timeout)
	e, refused := errors.AsType[*packet.Error](err)
	switch {
	case refused && e.Code != packet.CodeServerShutdown && e.Code != packet.CodeConnectionKilled:
		return idKey{}, Refuse(NoCatalog, fmt.Sprintf("information_schema refuses to show the keys of a table: %v", e))
	case err != nil, len(rows) == 0:
		return idKey{}, err
	}
	return idKey{column: string(rows[0][1]), primary: string(rows[0][0]) == "1"}, nil
}
