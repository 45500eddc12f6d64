package link

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/wire"
)

// Port is a keeper's or an agent's port for the other programs. It carries frames, and each protocol that Match adds.
type Port struct {
	// OnRefusal learns of each refused Hello, and must not block. Set it before Frames, or leave it nil.
	OnRefusal func(wire.Principal, error)

	listener net.Listener
	mux      *transport.Mux
	frames   net.Listener

	network   Network
	openConns openConns
	refusals  *access.Refusals
}

// Listen opens a port for TLS and plain callers. maxUndecided bounds the connections that have not named their protocol; 0 is the default of
// transport.MuxConfig. The end of Serve closes the port, and so does Close.
func (n Network) Listen(ctx context.Context, address string, maxUndecided int, log hclog.Logger) (*Port, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if n.Restrict != nil {
		listener = n.Restrict(address, listener)
	}
	cfg := transport.MuxConfig{MaxSniffing: maxUndecided, Logger: log}
	if n.Trust != nil {
		cfg.TLS = n.Trust.ServerTLS()
	}
	mux, err := transport.NewMux(listener, cfg)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	return &Port{listener: listener, mux: mux, frames: mux.Match(transport.PrefixFrames), network: n, refusals: access.NewRefusals(log)}, nil
}

// Match returns a listener for the connections that begin with prefix, within TLS or without. Call it before Serve.
// Their server must judge each caller, with [Network.Peer] or by its own means.
func (p *Port) Match(prefix string) net.Listener { return p.mux.Match(prefix) }

// Serve hands each connection to its protocol until ctx ends. It closes the connections that a new roster forbids.
func (p *Port) Serve(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var reviewing sync.WaitGroup
	defer reviewing.Wait()
	defer cancel()
	reviewing.Go(func() {
		_ = p.network.await(ctx, func() (bool, error) { p.openConns.review(); return false, nil }) // it ends with ctx
	})
	return p.mux.Serve(ctx)
}

// Addr returns the address that the port is bound to.
func (p *Port) Addr() net.Addr { return p.listener.Addr() }

// Close refuses further connections.
func (p *Port) Close() error { return p.listener.Close() }

// Server answers the frames of one port.
type Server struct {
	*transport.Server
	frames net.Listener
}

// Frames returns the server for the port's frames. Its handlers see only callers that the roster allows, with their identities.
func (p *Port) Frames(cfg transport.ServerConfig) (*Server, error) {
	server, err := transport.NewServer(p.guard(cfg))
	if err != nil {
		return nil, err
	}
	return &Server{server, p.frames}, nil
}

// Run serves until ctx ends or the port closes.
func (s *Server) Run(ctx context.Context) error { return s.Serve(ctx, s.frames) }
