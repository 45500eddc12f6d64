package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wire"
)

// Connection limits of the failsafe port, sized for one group's agents and one cluster's proxies.
const (
	maxPeers   = 1000
	maxReached = 64
)

// validateListen checks the flags of the failsafe port.
func (o *options) validateListen() error {
	if o.listen == "" {
		if o.advertise != "" || o.peerToken.Given() || o.lendToken.Given() {
			return errors.New("--advertise, --peer-token-ref and --lend-token-ref need --listen")
		}
		return nil
	}
	host, _, err := net.SplitHostPort(o.listen)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	if o.advertise == "" {
		if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
			return fmt.Errorf("--advertise is needed: other hosts cannot connect to %q", o.listen)
		}
		o.advertise = o.listen
	}
	if host, port, err := net.SplitHostPort(o.advertise); err != nil || host == "" || port == "" || port == "0" {
		return fmt.Errorf("--advertise %q: want host:port", o.advertise)
	}
	if (!o.peerToken.Given() || !o.lendToken.Given()) && !o.network.Expects(o.data) {
		return errors.New("--listen needs a join file, or else --peer-token-ref and --lend-token-ref: every peer must authenticate")
	}
	return cmp.Or(o.readable("--peer-token-ref", &o.peerToken), o.readable("--lend-token-ref", &o.lendToken))
}

// token rereads the token on every use. The result is nil for a flag that is not given.
func (o *options) token(s *daemon.Secret) func() (string, error) {
	if !s.Given() {
		return nil
	}
	return func() (string, error) {
		secret, err := s.Resolve(o.dev)
		return secret.Reveal(), err
	}
}

// readable refuses a secret that is given and cannot be read.
func (o *options) readable(flag string, s *daemon.Secret) error {
	if _, err := s.Resolve(o.dev); err != nil && s.Given() {
		return fmt.Errorf("%s: %w", flag, err)
	}
	return nil
}

// openPeers opens the port for failsafe and clones, and gives the agent a client for its peers.
func (h *host) openPeers(ctx context.Context, o *options) error {
	if o.listen == "" {
		return nil
	}
	a, log := h.agent, h.Log.Named("peers")
	peers := o.network.Peers(link.Caller{Hello: a.Hello(), MaxConns: maxReached, Logger: log}, o.sentPeerToken(log))
	h.closers = append(h.closers, peers)
	h.agents = peers
	a.ReachPeers(peers.To)
	port, err := o.network.Listen(ctx, o.listen, maxPeers, log)
	if err != nil {
		return fmt.Errorf("listen for other agents and proxies: %w", err)
	}
	h.closers = append(h.closers, port)
	server, err := port.Frames(transport.ServerConfig{
		Hello: a.PeerHello(o.token(&o.peerToken), o.token(&o.lendToken)), Invoker: wire.Config{Handler: a.PeerHandler()},
		MaxConns: maxPeers, Logger: log,
	})
	if err != nil {
		return err
	}
	if o.canDonate() {
		h.openDonor(o, port.Match(clone.Prefix), port.Match(clone.FleetPrefix), port.Match(site.ClonePrefix))
	}
	h.serve("the port of --listen", port.Serve)
	h.serve("the port for other agents and proxies", server.Run)
	return nil
}
