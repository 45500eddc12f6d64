package core

import (
	"context"
	"database/sql"

	"github.com/hashicorp/go-hclog"
)

// Visit logs in to the server or proxy at address, and gives f the connection. f sets the deadlines of its statements.
// The session has utf8mb4, NO_BACKSLASH_ESCAPES and autocommit.
func (l Login) Visit(ctx context.Context, address string, f func(*sql.Conn) error) error {
	o := DiscoverOptions{Login: func(string) (Login, error) { return l, nil }, Timeout: DefaultStatementTimeout, Logger: hclog.NewNullLogger()}
	return o.visit(ctx, nil, address, func(c *Session) error { return f(c.Conn) })
}
