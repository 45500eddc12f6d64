package mariadb

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/site"
)

const channel = "'" + site.Channel + "'"

var channelStatements = core.ChannelStatements{
	StartReceiver: "START SLAVE " + channel + " IO_THREAD",
	StartApplier:  "START SLAVE " + channel + " SQL_THREAD",
	StopApplier:   "STOP SLAVE " + channel + " SQL_THREAD",
	Reset:         "RESET SLAVE " + channel + " ALL",
}

// PointChannel counts all that the server has logged as applied. A demoted primary needs that, and a source in GTID strict mode
// then refuses a server whose history is another.
func (t steps) PointChannel(ctx context.Context, c *core.Session, to core.ChannelTarget) error {
	options, err := to.Options("MASTER", core.MaxPasswordLiteral)
	if err != nil {
		return err
	}
	binlogPos, _, slavePos, err := t.s.wrap(c).gtids(ctx)
	logged, err1 := core.ParseGTIDPos(binlogPos)
	applied, err2 := core.ParseGTIDPos(slavePos)
	if err := cmp.Or(err, err1, err2); err != nil {
		return err
	}
	if has := applied.Merge(logged).String(); has != applied.String() {
		if err := c.Exec(ctx, "set gtid_slave_pos", "SET GLOBAL gtid_slave_pos='"+has+"'"); err != nil {
			return err
		}
	}
	change := "CHANGE MASTER " + channel + " TO " + strings.Join(options, ", ") + ", MASTER_USE_GTID=slave_pos"
	refusal := c.Exec(ctx, "point the channel at the source", change)
	if core.ErrNumber(refusal) != numMasterInfo {
		return refusal
	}
	if err := c.Exec(ctx, "drop the damaged channel", channelStatements.Reset); err != nil { // as after a power cut
		return fmt.Errorf("%w; %w: delete the files *%s* in the server's data directory", refusal, err, site.Channel)
	}
	return c.Exec(ctx, "point the channel at the source", change)
}

// KeepChannelLog reads the relay log, because a restart clears Gtid_IO_Pos.
func (t steps) KeepChannelLog(ctx context.Context, c *core.Session, r *core.Replication) (string, error) {
	named := t.s.wrap(c)
	named.relayOf = channel + " "
	applied, err := t.Applied(ctx, c)
	if err != nil {
		return "", err
	}
	scan, err := named.scanRelayLog(ctx, r, applied)
	if err != nil || scan.file == "" {
		return applied, err
	}
	return scan.GTID, named.keepRelayLog(context.WithoutCancel(ctx), scan, 0)
}

func (t steps) StopChannelReceiver(ctx context.Context, c *core.Session) error {
	return t.s.wrap(c).stopIOWith(ctx, "STOP SLAVE "+channel+" IO_THREAD")
}

func (steps) StopChannelApplier(ctx context.Context, c *core.Session, _ *core.Replication) error {
	return c.Exec(ctx, "stop the channel's applier", channelStatements.StopApplier)
}
