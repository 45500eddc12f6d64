package mariadb

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// translateTimeout bounds the translation of a position into GTIDs, for which the source scans a binary log file.
// The caller's context usually ends sooner.
const translateTimeout = 10 * time.Minute

// gtidAt asks the source to translate a replica's position into GTIDs.
func (c *session) gtidAt(ctx context.Context, r *core.Replication) (core.GTIDPos, error) {
	c.Timeout = translateTimeout
	answer, err := c.One(ctx, "gtid of a position", "SELECT BINLOG_GTID_POS(?, ?) AS pos, @@global.server_id AS id", r.SourceFile, r.ReadSourcePos)
	if err != nil {
		return nil, err
	}
	pos, known := answer["pos"]
	if !known { // NULL
		return nil, fmt.Errorf("%w: the source has no position %d in %s", core.ErrNotReceived, r.ReadSourcePos, r.SourceFile)
	}
	if answer.Uint("id") != uint64(r.SourceServerID) { // R24
		return nil, fmt.Errorf("%w: at %s is server %s, not %d", core.ErrNotReceived, r.Source(), answer["id"], r.SourceServerID)
	}
	return core.ParseGTIDPos(pos)
}
