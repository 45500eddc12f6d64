package stage

import (
	"context"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// Node is a zeroproxy that serves only services and tunnels.
type Node struct {
	*fleet.Proc
	Addr string // of the frame port
	URL  string // of the HTTP port, without a path
}

// StartNode starts a node that may dial targets on loopback, and returns when the node is ready.
// A later Start does not wait, because a node without keepers serves but is not ready.
func StartNode(ctx context.Context, f *fleet.Fleet, name string, args ...string) (*Node, error) {
	p, err := f.StartProxy(ctx, fleet.ProxyConfig{
		Name: name, Frames: true, NotReady: true, Args: append([]string{"--allow-targets", "127.0.0.0/8", "--drain-timeout", "1s"}, args...),
	})
	if err != nil {
		return nil, err
	}
	return &Node{Proc: p.Proc, Addr: p.Frames(), URL: p.URL("")}, p.WaitHTTP(ctx, p.URL("/readyz"), fleet.StatusOK)
}
