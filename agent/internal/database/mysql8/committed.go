package mysql8

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Committed returns the binary log's end. That end lies behind the commits that wait for an acknowledgement,
// so Executed tells which transactions are committed.
func (Dialect) Committed(ctx context.Context, c *core.Session) (core.CommittedEnd, error) {
	v, err := c.Version(ctx)
	if err != nil {
		return core.CommittedEnd{}, err
	}
	// The sets come first. The log then has every executed transaction, and the current file has no purged one.
	server, err := c.One(ctx, "read the committed transactions", "SELECT @@global.server_id AS id, @@global.server_uuid AS uuid, "+
		"@@global.gtid_mode AS mode, @@global.gtid_purged AS purged, @@global.gtid_executed AS executed")
	if err != nil {
		return core.CommittedEnd{}, err
	}
	if server["mode"] != "ON" {
		return core.CommittedEnd{}, fmt.Errorf("%w: gtid_mode is %s, and the archive needs ON", core.ErrUnsupported, core.Clip(server["mode"]))
	}
	log, err := c.One(ctx, "read the binary log's end", showLogStatus(v))
	if err != nil {
		return core.CommittedEnd{}, err
	}
	purged, badPurged := gtid.Parse(server["purged"])
	executed, badExecuted := gtid.Parse(server["executed"])
	return core.CommittedEnd{
		Path: log["File"], Offset: int64(log.Uint("Position")),
		ServerID: uint32(server.Uint("id")), ServerUUID: server["uuid"], Executed: executed.String(), Purged: purged.String(),
	}, errors.Join(badPurged, badExecuted)
}
