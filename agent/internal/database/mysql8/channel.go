package mysql8

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/site"
)

const forChannel = " FOR CHANNEL '" + site.Channel + "'"

var channelStatements = core.ChannelStatements{
	StartReceiver: startReceiver + forChannel,
	StartApplier:  startApplier + forChannel,
	StopApplier:   stopApplier + forChannel,
	Reset:         "RESET REPLICA ALL" + forChannel,
}

// PointChannel begins afresh, because a copy or a crash may have left the channel without its relay log. Over TLS,
// caching_sha2_password needs no public key.
func (steps) PointChannel(ctx context.Context, c *core.Session, to core.ChannelTarget) error {
	options, err := to.Options("SOURCE", maxReplicationPassword)
	if err != nil {
		return err
	}
	r, err := c.Channel(ctx)
	if err == nil && r != nil {
		err = c.Exec(ctx, "reset the channel", "RESET REPLICA"+forChannel)
	}
	if err != nil {
		return err
	}
	options = append(options, "SOURCE_RETRY_COUNT=0", "SOURCE_AUTO_POSITION=1")
	return c.Exec(ctx, "point the channel at the source", changeSource+strings.Join(options, ", ")+forChannel)
}

// KeepChannelLog has nothing to do, because no start deletes the relay log.
func (steps) KeepChannelLog(context.Context, *core.Session, *core.Replication) (string, error) {
	return "", nil
}

func (t steps) StopChannelReceiver(ctx context.Context, c *core.Session) error {
	return t.stopReceiver(ctx, c, forChannel)
}

func (t steps) StopChannelApplier(ctx context.Context, c *core.Session, r *core.Replication) error {
	received, err := parseSet(r.GtidIOPos)
	if err != nil {
		return err
	}
	return t.endApplier(ctx, c, relay{Replication: r, received: received}, forChannel)
}
