package mariadb

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// WriteFirst logs a harmless FLUSH if the server has no transaction. MariaDB logs no empty transaction.
func (s *Server) WriteFirst(ctx context.Context, may core.Permit) error {
	return s.writeFirst(ctx, func(c *core.Session) error {
		if fenced, err := c.ReadOnly(ctx); err != nil || fenced {
			return cmp.Or(err, fmt.Errorf("%w: it is read-only", core.ErrFencedMeanwhile))
		}
		if err := may.Holds(); err != nil {
			return errors.Join(core.ErrFencedMeanwhile, err)
		}
		return nil
	})
}

// WriteFirstFenced is WriteFirst for a read-only server, which logs a FLUSH all the same.
func (s *Server) WriteFirstFenced(ctx context.Context) error {
	return s.writeFirst(ctx, func(*core.Session) error { return nil })
}

func (s *Server) writeFirst(ctx context.Context, allowed func(*core.Session) error) error {
	return s.Change(ctx, "first transaction", func(c *core.Session) error {
		has, err := c.Value(ctx, "read the position", "SELECT CONCAT(@@global.gtid_binlog_pos, @@global.gtid_slave_pos)")
		if err != nil || has != "" {
			return err
		}
		if err := allowed(c); err != nil {
			return err
		}
		return c.Exec(ctx, "log a statement", "FLUSH QUERY CACHE")
	})
}
