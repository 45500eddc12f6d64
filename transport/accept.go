package transport

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/wait"
)

// The pause after a failed accept doubles from the minimum to the maximum.
const (
	acceptBackoffMin = 5 * time.Millisecond
	acceptBackoffMax = time.Second
)

// acceptLoop passes every connection to handle, which must not block, until l is closed.
func acceptLoop(ctx context.Context, l net.Listener, logger hclog.Logger, handle func(net.Conn)) {
	wait.Accept(ctx, wait.Backoff{Min: acceptBackoffMin, Max: acceptBackoffMax}, l.Accept, handle, func(err error, first bool) {
		if first {
			logger.Warn("cannot accept connections; trying again until it passes", "address", l.Addr(), "error", err)
		}
	})
}
