package mysql8

import (
	"context"

	"github.com/zerokeeper/zero/agent/mysql/internal/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// WriteFirst commits an empty transaction if the server has none. The server skips it if a client takes the GTID first.
func (s *Server) WriteFirst(ctx context.Context, may core.Permit) error {
	return s.Change(ctx, "first transaction", func(c *core.Session) error {
		defer c.Discard() // gtid_next stays set
		h, err := readHistory(ctx, c)
		if err != nil || !h.logged(nil).Empty() {
			return err
		}
		return commitEmpty(ctx, c, may, gtid.Transaction(h.uuid, "", 1))
	})
}
