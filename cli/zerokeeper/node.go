package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/nodeflags"
	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/proxy/node"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
)

const (
	// operatorFile is, in the data directory, the first identity of a fleet that this keeper has founded.
	operatorFile = "operator.pem"
	// nodeDrain bounds how long the node's clients may move and its streams may run at shutdown.
	nodeDrain = 5 * time.Second
	// nodeRedial is the node's longest pause between two tries to reach the leader.
	nodeRedial = 250 * time.Millisecond
)

// nodeOptions are the flags that make the keeper's process a tunnel node too.
type nodeOptions struct {
	listen    []string
	advertise string
	visitors  nodeflags.Visitors
}

func (o *nodeOptions) flags() []settings.Flag {
	return append([]settings.Flag{
		{Name: "frame-listen", Value: &o.listen, Arg: "host:port,…", Usage: "listen addresses of a tunnel node in this process, usually port 4885; without --join, a new keeper creates its own fleet, with mTLS required (default: off)"},
		{Name: "frame-advertise", Value: &o.advertise, Arg: "host:port", Usage: "address at which tunnel clients and other nodes reach that node (default: the first of --frame-listen)"},
	}, o.visitors.Flags()...)
}

func (o *nodeOptions) validate(dev bool) error {
	switch {
	case len(o.listen) == 0 && o.advertise != "":
		return errors.New("--frame-advertise has no effect without --frame-listen")
	case len(o.listen) > 0 && dev:
		return errors.New("--frame-listen needs --data, because the node keeps its keys there: leave --dev out")
	}
	return cmp.Or(nodeflags.CheckAddresses(o.listen, o.advertise), o.visitors.Validate(o.listen))
}

// loneNode reports whether this keeper is a node, and was told of no other keeper.
func (o *options) loneNode() bool { return len(o.node.listen) > 0 && len(o.join) == 0 }

// found makes a closed fleet for a new keeper that is alone.
func (o *options) found(env *daemon.Env) error {
	if !o.loneNode() {
		return nil
	}
	identity := filepath.Join(o.data, operatorFile)
	founded, err := o.network.Found(o.data, identity)
	if founded {
		env.Log.Info("this keeper has created a closed fleet: give zeroctl the operator's file as --identity", "file", identity)
	}
	return err
}

// ownNode is the tunnel node in a keeper's process. It has an identity and links of its own, like the node of a zeroproxy.
type ownNode struct {
	*options
	env       *daemon.Env
	listeners []net.Listener
}

// openOwnNode opens the frame ports, if the flags name any.
func (o *options) openOwnNode(ctx context.Context, env *daemon.Env) (*ownNode, error) {
	n := &ownNode{options: o, env: env}
	for _, address := range o.node.listen {
		ln, err := o.network.ListenFramePort(ctx, address)
		if err != nil {
			n.close()
			return nil, fmt.Errorf("--frame-listen: %w", err)
		}
		n.listeners = append(n.listeners, ln)
	}
	if len(n.listeners) > 0 {
		n.unready(errors.New("the node waits for the keeper's copy of the CA's key"))
	}
	return n, nil
}

func (n *ownNode) unready(why error) {
	n.env.AddCheck(daemon.Check{Name: "node", Run: func(context.Context) error { return why }})
}

func (n *ownNode) close() {
	for _, ln := range n.listeners {
		_ = ln.Close() // a listener has nothing to flush
	}
}

// start runs the node with that many descriptors, until stop has drained it. A node that fails leaves the keeper running.
func (n *ownNode) start(ctx context.Context, files int) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	if len(n.listeners) > 0 {
		running.Go(func() {
			defer n.close()
			if err := n.run(ctx, relay.NewFiles(files)); err != nil && ctx.Err() == nil {
				n.env.Log.Error("this keeper runs without its node", "error", err)
				n.unready(err)
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

func (n *ownNode) run(ctx context.Context, files *relay.Files) error {
	dir, log := filepath.Join(n.data, "node"), n.env.Log.Named("node")
	network, err := n.network.Beside(ctx, dir, api.Identity{Role: api.RoleNode, Name: n.name}, log.Named("trust"))
	if err != nil {
		return err
	}
	own, _ := network.Trust.Identity()
	caller := link.Caller{Keepers: append([]string{n.advertise}, n.join...), Hello: api.HelloRequest{Role: api.RoleNode, ID: own.Name}, Logger: log}
	keepers, err := network.Leader(caller, nodeRedial, nil)
	if err != nil {
		return err
	}
	defer keepers.Close()
	rows := directory.New(keepers, log.Named("directory"))
	rows.DropWhile(network.Revoked)
	tunnels, err := node.New(node.Config{
		ID: own.Name, Address: cmp.Or(n.node.advertise, n.listeners[0].Addr().String()), Dir: dir, Version: daemon.Version,
		Trust: network.Trust, Directory: rows, Visitors: n.node.visitors.Config(), Files: files, Logger: log,
	})
	if err != nil {
		return err
	}
	caller.Admitted = tunnels.Registered
	stopTrust, err := network.KeepTrust(ctx, caller)
	if err != nil {
		return err
	}
	defer stopTrust()
	port := ingress.New(ingress.Config{
		Tunnel: tunnels.ServeTunnel, Plain: tunnels.ServePlain, PlainMagic: stream.Magic, TLS: tunnels.ServeTLS, HTTP: tunnels.ServeHTTP,
		Balancers: n.node.visitors.Balancers(), Files: files, Logger: log.Named("ingress"),
	})
	defer port.Close()
	n.env.Registry.MustRegister(port, tunnels.Metrics())
	n.env.AddCheck(daemon.Check{Name: "node", Run: func(context.Context) error { return cmp.Or(network.Revoked(), tunnels.Ready()) }})

	live, stop := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { rows.Run(live) })
	running.Go(func() { tunnels.Run(live) })
	for _, ln := range n.listeners {
		running.Go(func() { port.Serve(ln) })
	}
	<-ctx.Done()
	draining, cancel := context.WithTimeout(live, nodeDrain)
	defer cancel()
	tunnels.Drain(draining)
	n.close()
	stop()
	running.Wait()
	return nil
}
