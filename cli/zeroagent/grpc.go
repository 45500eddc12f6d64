package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/agent/rpc"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/trust"
)

type grpcOptions struct {
	rpc.Access
	token daemon.Secret
}

func (g *grpcOptions) flags() []settings.Flag {
	return []settings.Flag{
		{Name: "grpc", Value: &g.Address, Arg: "host:port", Usage: "address of the gRPC API for health, clones and binary logs; loopback only without a join file, a token or a CA"},
		{Name: "grpc-token-ref", Value: &g.token, Arg: "reference", Usage: "token that gRPC callers present: ${file:/path} or ${env:NAME}"},
		{Name: "grpc-tls-cert", Value: &g.Cert, Arg: "file", Usage: "certificate chain of the gRPC port, PEM; reloaded on change"},
		{Name: "grpc-tls-key", Value: &g.Key, Arg: "file", Usage: "key of --grpc-tls-cert, PEM"},
		{Name: "grpc-tls-ca", Value: &g.CA, Arg: "file", Usage: "CA whose client certificates may make every gRPC call, PEM"},
	}
}

func (o *options) validateGRPC() error {
	g := &o.grpc
	if g.Address == "" {
		if g.token.Given() || cmp.Or(g.Cert, g.Key, g.CA) != "" {
			return errors.New("--grpc-token-ref and the --grpc-tls flags need --grpc")
		}
		return nil
	}
	g.Token = o.token(&g.token)
	if o.network.Expects(o.data) {
		g.Trust = trust.New() // stands for the identity, which is opened later
	}
	if err := g.Validate(); err != nil {
		return fmt.Errorf("--grpc: %w", err)
	}
	return o.readable("--grpc-token-ref", &g.token)
}

// openGRPC opens the gRPC port, and makes /readyz agree with the port's health service.
func (h *host) openGRPC(ctx context.Context, access rpc.Access, clones rpc.Clones, binlogs rpc.Binlogs) error {
	if access.Address == "" {
		return nil
	}
	log := h.Log.Named("grpc")
	events := newEventQueue(h.agent.ReportEvents, log)
	server, err := rpc.Listen(ctx, rpc.Config{Access: access, Health: h.health, Clones: clones, Binlogs: binlogs, Logger: log, Registry: h.Registry, Record: events.add})
	if err != nil {
		return err
	}
	h.closers = append(h.closers, server)
	h.loops = append(h.loops, events.run)
	h.serve("the gRPC port", server.Serve)
	h.AddCheck(daemon.Check{Name: "database", Run: func(ctx context.Context) error {
		if health := h.health(ctx); !health.Serving() {
			return errors.New(health.Reason())
		}
		return nil
	}})
	return nil
}

// health uses the agent's last look at the server. The agent does not watch an unsupported MySQL server, so health asks that server.
func (h *host) health(ctx context.Context) rpc.Health {
	v := h.agent.View()
	if errors.Is(v.Trouble, mysql.ErrUnsupported) {
		threads, err := h.db.MySQLThreads(ctx)
		v.Reachable, v.Threads = err == nil, threads
	}
	return rpc.Health{Known: v.Reachable, Cloning: v.Cloning, Threads: v.Threads}
}
