package restore

import (
	"context"
	"database/sql"
	"time"

	"github.com/zerokeeper/zero/agent/internal/child"
)

const pollInterval = 50 * time.Millisecond

// session is the only connection to the private server.
type session struct {
	conn  *sql.Conn
	meter *meter // may be nil
}

func (s session) exec(ctx context.Context, statements ...string) error {
	return child.Exec(ctx, s.conn, statements...)
}

// query returns rows by column name.
func (s session) query(ctx context.Context, query string) ([]map[string]string, error) {
	return child.Query(ctx, s.conn, query)
}
