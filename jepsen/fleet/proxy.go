package fleet

import (
	"cmp"
	"context"
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

// ProxyConfig describes a zeroproxy.
type ProxyConfig struct {
	// Name names the process in the fleet.
	Name string
	Process
	// Cluster names the proxy's cluster. Empty: the proxy has no MySQL port.
	Cluster string
	// Keepers is --keepers. Empty: all keepers.
	Keepers string
	// Frames opens the port for services and tunnels.
	Frames bool
	// NotReady skips the wait for readiness, for a proxy without keepers or configuration.
	NotReady bool
	// Args come at the end of the command line.
	Args []string
}

// Proxy is a zeroproxy of the fleet.
type Proxy struct {
	*Daemon
	mysql, frames string
}

// MySQL is host:port for MySQL clients.
func (p *Proxy) MySQL() string { return p.mysql }

// Frames is host:port for services and tunnels.
func (p *Proxy) Frames() string { return p.frames }

// StartProxy starts a zeroproxy that knows the fleet's keepers and returns when it is ready.
func (f *Fleet) StartProxy(ctx context.Context, cfg ProxyConfig) (*Proxy, error) {
	p, err := f.NewProxy(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return p, p.Start(ctx)
}

// NewProxy makes a zeroproxy that is started later.
func (f *Fleet) NewProxy(ctx context.Context, cfg ProxyConfig) (_ *Proxy, err error) {
	p, own, j := new(Proxy), []string{"--keepers", cmp.Or(cfg.Keepers, f.KeeperAddrs())}, &joiner{role: api.RoleProxy}
	if cfg.Cluster != "" {
		p.mysql, err = f.Listen(cfg.Host, ProxyPort)
		own = append(own, "--cluster", cfg.Cluster, "--mysql", p.mysql)
	}
	if cfg.Frames && err == nil {
		p.frames, err = f.Listen(cfg.Host, FramePort)
		own = append(own, "--frame-listen", p.frames)
		j.later, j.flags = true, []string{"--node"} // only a token lets a proxy act as a node
		if f.Closed() {
			own = append(own, "--register-anybody") // a test of the tunnel clients' enrolment turns it off
		}
	}
	if cfg.Cluster != "" && err == nil {
		var token []string
		token, err = f.tokenFlags(cfg.Name, "lend")
		own = append(own, token...)
	}
	if cfg.NotReady {
		cfg.Ready = AtOnce
	}
	if err == nil {
		p.Daemon, err = f.newDaemon(ctx, j, cfg.Name, ProxyHTTPPort, cfg.Process, own, f.opts.Flags.Proxy, cfg.Args)
	}
	if err != nil {
		return nil, fmt.Errorf("make %s: %w", cfg.Name, err)
	}
	return p, nil
}
