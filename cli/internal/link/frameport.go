//go:build linux && !portable

package link

import (
	"context"
	"net"

	"github.com/zerokeeper/zero/proxy/ingress"
)

// ListenFramePort opens a proxy's port for services, tunnels and op 0.
func (n Network) ListenFramePort(ctx context.Context, address string) (net.Listener, error) {
	return ingress.Listen(ctx, address)
}
