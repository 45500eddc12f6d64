package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// The new primary may have given the id of a lost INSERT to another row. So a replay forces that id only if a key would refuse
// the second row. PRIMARY KEY (id, created_at) would not.

// idKey is the unique key that consists of a table's AUTO_INCREMENT column alone.
type idKey uint8

const (
	noKey        idKey = iota // or the account does not see the table
	secondaryKey              // InnoDB may skip it under unique_checks=0
	primaryKey
)

type table struct {
	server         gate.Primary
	database, name string
}

// formerID returns the id to force on step i, which is the next to run, or 0.
func (r *Run) formerID(ctx context.Context, i int) (uint64, error) {
	step := &r.Journal.Steps[i]
	if !step.ForcesID || r.supplied[i] || len(r.supplied) >= maxSupplied || r.State.SetsInsertID() {
		return 0, nil
	}
	current := r.State.Database()
	if step.Stmt != nil {
		current = step.Stmt.Scope.Database
	}
	database, name, ok := step.mode.InsertTarget(step.Text())
	t := table{r.conn.Primary, cmp.Or(database, current), name}
	if !ok || !utf8.ValidString(t.database) || !utf8.ValidString(t.name) {
		return 0, nil
	}
	key, err := r.idKeyOf(ctx, t)
	guarded := key == primaryKey
	if key == secondaryKey {
		guarded, err = r.State.Inspector(r.conn, r.Loss.round.gate).ChecksUniqueKeys()
	}
	if !guarded {
		return 0, err
	}
	return step.Answer.ID, nil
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
	if why, refused := errors.AsType[*Refusal](err); refused {
		return noKey, why
	}
	if err != nil {
		return noKey, fmt.Errorf("read the keys of a table: %v", err) // not wrapped: the session's own connection has not failed
	}
	return key, nil
}

// idKey reads a table's key once for all sessions that share a catalog.
func (r *Round) idKey(ctx context.Context, t table, read func() (idKey, error)) (idKey, error) {
	select {
	case r.reading <- struct{}{}:
		defer func() { <-r.reading }()
	case <-ctx.Done():
		return noKey, context.Cause(ctx)
	}
	if key, known := r.idKeys[t]; known {
		return key, nil
	}
	key, err := read()
	if key != noKey { // another account may see more
		r.idKeys[t] = key
	}
	return key, err
}

func readIDKey(c *backend.Conn, t table, timeout time.Duration) (idKey, error) {
	where := fmt.Sprintf(" WHERE TABLE_SCHEMA = _utf8mb4 X'%x' AND TABLE_NAME = _utf8mb4 X'%x'", t.database, t.name)
	rows, err := c.Query("SELECT INDEX_NAME = 'PRIMARY' FROM information_schema.STATISTICS"+where+" AND NON_UNIQUE = 0 GROUP BY INDEX_NAME"+
		" HAVING COUNT(*) = 1 AND CAST(MIN(COLUMN_NAME) AS BINARY) = (SELECT CAST(COLUMN_NAME AS BINARY) FROM information_schema.COLUMNS"+where+
		" AND EXTRA LIKE '%auto_increment%') ORDER BY 1 DESC LIMIT 1", 1, timeout)
	e, refused := errors.AsType[*packet.Error](err)
	switch {
	case refused && e.Code != packet.CodeServerShutdown && e.Code != packet.CodeConnectionKilled:
		return noKey, Refuse(NoCatalog, fmt.Sprintf("information_schema refuses to show the keys of a table: %v", e))
	case err != nil, len(rows) == 0:
		return noKey, err
	case string(rows[0][0]) == "1":
		return primaryKey, nil
	}
	return secondaryKey, nil
}
