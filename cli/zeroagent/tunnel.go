package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/tunnel"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/wait"
)

func (o *options) tunnelFlags() []settings.Flag {
	return []settings.Flag{
		{Name: "tunnel-node", Value: &o.tunnel.Nodes, Arg: "host:port,…", Usage: "tunnel nodes; makes the agent a tunnel client, with its identity in the folder tunnel of --data"},
		{Name: "tunnel-fingerprint", Value: &o.tunnel.Fingerprints, Arg: "fingerprint,…", Usage: "trusted nodes from zeroctl node list, or the CA from zeroctl trust status (default: trust the first node)"},
		{Name: "tunnel-enrol-key-ref", Value: &o.enrolKey, Arg: "reference", Usage: "token of zeroctl trust token tunnel, or the nodes' key, for the registration: ${file:/path} or ${env:NAME}"},
		{Name: "tunnel-allow", Value: &o.tunnel.Allow, Arg: "host:ports,…", Usage: "targets that the tunnel client connects to, such as 127.0.0.1:22 (default: none)"},
		{Name: "tunnel-allow-listen", Value: &o.tunnel.AllowListen, Arg: "network,…", Usage: "addresses that the tunnel client may listen on besides loopback; 0.0.0.0: all"},
	}
}

func (o *options) validateTunnel() error {
	t := &o.tunnel
	if len(t.Nodes) == 0 {
		if len(t.Fingerprints)+len(t.Allow)+len(t.AllowListen) > 0 || o.enrolKey.Given() {
			return errors.New("--tunnel-node is needed with the other --tunnel flags")
		}
		return nil
	}
	t.Name, t.Version, t.Dir = o.name, daemon.Version, agent.Files(o.data).TunnelDir()
	if _, err := tunnel.New(*t); err != nil {
		return fmt.Errorf("the --tunnel flags: %w", err)
	}
	return nil
}

// runTunnel runs the tunnel client, if there is one. Its failure does not stop the agent, which the database needs.
// The client waits until sole returns nil, because the login of a copied host would end the original's.
func (o *options) runTunnel(ctx context.Context, env *daemon.Env, sole func() error) {
	if len(o.tunnel.Nodes) == 0 {
		return
	}
	online := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "zero_agent_tunnel_online", Help: "1 while the agent's tunnel client is logged in at a node. Absent without --tunnel-node.",
	})
	env.Registry.MustRegister(online)
	defer online.Set(0)
	for sole() != nil {
		if !wait.Sleep(ctx, redialMost) {
			return
		}
	}
	opts := o.tunnel
	opts.Logger = env.Log.Named("tunnel")
	opts.OnEvent = func(e tunnel.Event) {
		opts.Logger.Info(e.String())
		switch e.Kind {
		case tunnel.Online:
			online.Set(1)
		case tunnel.Offline:
			online.Set(0)
		}
	}
	if err := o.serveTunnel(ctx, opts); err != nil {
		opts.Logger.Error("the tunnel client has stopped until the agent restarts", "error", err)
	}
}

func (o *options) serveTunnel(ctx context.Context, opts tunnel.Options) error {
	if o.enrolKey.Given() {
		key, err := o.enrolKey.Resolve(o.dev)
		if err != nil {
			return fmt.Errorf("--tunnel-enrol-key-ref: %w", err)
		}
		opts.EnrolKey = key.Reveal()
	}
	client, err := tunnel.New(opts)
	if err != nil {
		return err
	}
	return client.Run(ctx)
}
