package stage

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// Node is a zeroproxy that serves only services and tunnels.
type Node struct {
	*fleet.Proc
	Addr string // of the frame port
	URL  string // of the HTTP port, without a path
}

// StartNode starts a node that may dial targets on loopback, and returns when the node is ready.
func StartNode(ctx context.Context, f *fleet.Fleet, name string, args ...string) (*Node, error) {
	bin, err := f.BinDir(ctx)
	if err != nil {
		return nil, err
	}
	ports, err := f.FreePorts(2)
	if err != nil {
		return nil, err
	}
	http := fmt.Sprint("127.0.0.1:", ports[0])
	n := &Node{Addr: fmt.Sprint("127.0.0.1:", ports[1]), URL: "http://" + http}
	n.Proc, err = f.NewProc(fleet.ProcConfig{
		Name: name, Path: filepath.Join(bin, "zeroproxy"),
		Args: append([]string{"--name", name, "--data", filepath.Join(f.Dir(), name, "data"), "--keepers", f.KeeperAddrs(),
			"--http", http, "--frame-listen", n.Addr, "--allow-targets", "127.0.0.0/8", "--drain-timeout", "1s"}, args...),
	})
	if err != nil {
		return nil, err
	}
	if err := n.Start(ctx); err != nil {
		return nil, err
	}
	return n, n.WaitHTTP(ctx, n.URL+"/readyz", fleet.StatusOK)
}
