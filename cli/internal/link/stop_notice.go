package link

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// noticeTimeout is the longest that a stop waits for the leader.
const noticeTimeout = 500 * time.Millisecond

// AnnounceStop tells the leader that this daemon was told to stop. ctx may have ended. If the leader is away or too old, the
// stop is reported like a failure.
func AnnounceStop(ctx context.Context, call func(context.Context, string, wire.Meta, []byte) (*wire.Response, error), log hclog.Logger) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noticeTimeout)
	defer cancel()
	if err := rpc.Call(ctx, call, api.StopNotice, nil, struct{}{}, nil); err != nil {
		log.Info("the keepers may not know that this stop is on purpose", "error", err)
	}
}
