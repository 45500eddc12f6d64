package mariadb

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const (
	semiSyncSourceOn = "SET GLOBAL rpl_semi_sync_slave_enabled=0, GLOBAL rpl_semi_sync_master_wait_point='AFTER_SYNC', " +
		"GLOBAL rpl_semi_sync_master_timeout=" + core.AckTimeoutMS + ", GLOBAL rpl_semi_sync_master_wait_no_slave=1, " +
		"GLOBAL rpl_semi_sync_master_enabled=1"
	semiSyncSourceOff  = "SET GLOBAL rpl_semi_sync_master_enabled=0"
	semiSyncReplicaOn  = "SET GLOBAL rpl_semi_sync_slave_kill_conn_timeout=" + killConnSeconds + ", GLOBAL rpl_semi_sync_slave_enabled=1"
	semiSyncReplicaOff = "SET GLOBAL rpl_semi_sync_slave_enabled=0"
)

func replicaStatement(on bool) string {
	if on {
		return semiSyncReplicaOn
	}
	return semiSyncReplicaOff
}

// stopSource turns the semi-sync source off, so that a replica's SQL thread waits for no acknowledgements. It refuses
// to release a client's waiting commit (R22).
func (c *session) stopSource(ctx context.Context) error {
	now, err := c.Clients(ctx, core.ClientsQuery)
	if err != nil {
		return err
	}
	if err := core.WaitingForAck(now); err != nil {
		return err
	}
	return c.Exec(ctx, "turn semi-sync source off", semiSyncSourceOff)
}
