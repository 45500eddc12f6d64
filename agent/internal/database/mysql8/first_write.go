package mysql8

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// WriteFirst commits an empty transaction if the server has none. The server skips it if a client takes the GTID first.
func (s *Server) WriteFirst(ctx context.Context, may core.Permit) error {
	return s.writeFirst(ctx, func(c *core.Session, id gtid.Set) error { return commitEmpty(ctx, c, may, id) })
}

// WriteFirstFenced is WriteFirst for a read-only server. super_read_only allows an empty transaction that is not READ WRITE.
func (s *Server) WriteFirstFenced(ctx context.Context) error {
	return s.writeFirst(ctx, func(c *core.Session, id gtid.Set) error {
		for _, statement := range []string{"SET SESSION gtid_next='" + id.String() + "'", "BEGIN", "COMMIT"} {
			if err := c.Exec(ctx, "log an empty transaction", statement); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *Server) writeFirst(ctx context.Context, commit func(*core.Session, gtid.Set) error) error {
	return s.Change(ctx, "first transaction", func(c *core.Session) error {
		defer c.Discard() // gtid_next stays set
		h, err := readHistory(ctx, c)
		if err != nil || !h.logged(nil).Empty() {
			return err
		}
		return commit(c, gtid.Transaction(h.uuid, "", 1))
	})
}
