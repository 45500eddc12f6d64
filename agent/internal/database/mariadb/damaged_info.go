package mariadb

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const numMasterInfo = 1201 // ER_MASTER_INFO

// changeSource runs a CHANGE MASTER that deletes the relay log. A server that started with a damaged master.info or
// relay-log.info, as after a power cut, refuses that statement until RESET SLAVE, which keeps gtid_slave_pos.
// A synced relay log stays while the source is away, because a restart can still recover its acknowledged writes.
func (s *Server) changeSource(ctx context.Context, c *session, src core.Source, change string) error {
	refusal := c.Exec(ctx, "change master", change)
	if core.ErrNumber(refusal) != numMasterInfo {
		return refusal
	}
	syncs, err := c.Value(ctx, "read sync_relay_log", "SELECT @@global.sync_relay_log")
	if err != nil {
		return err
	}
	if syncs == "1" {
		source, err := s.DialSource(ctx, src.Host, src.Port)
		if err != nil {
			return fmt.Errorf("%w; its relay log is kept while the source is away (%v): stop the server, delete relay-log.info, and start it", refusal, err)
		}
		source.End()
	}
	s.Log.Warn("the server cannot read master.info or relay-log.info: running RESET SLAVE", "error", refusal)
	if err := c.Exec(ctx, "reset slave", "RESET SLAVE"); err != nil {
		return err
	}
	return c.Exec(ctx, "change master", change)
}
