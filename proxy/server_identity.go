package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/resolve"
)

var errUnidentified = errors.New("this proxy does not know the server's identity")

// namedServer is what a proxy knows of a datasource whose address is a host name.
type namedServer struct {
	instance atomic.Pointer[string] // Identity.Instance, as last read while the name resolved
	trusted  atomic.Pointer[string] // the IP address and port that DNS gave, and where the latest check found no other server

	turn   chan struct{} // holds a token during a check, and guards the next two
	passed string        // the IP address and port of the latest check that identified the server
	began  time.Time     // of that check
}

func (g *group) namedServer(address string) *namedServer {
	s, known := g.servers.Load(address)
	if !known {
		s, _ = g.servers.LoadOrStore(address, &namedServer{turn: make(chan struct{}, 1)})
	}
	return s.(*namedServer)
}

// identify fails unless the server that route led to is the datasource. A server_id is not enough at a last good address,
// because servers of different host groups may share one.
func (g *group) identify(address string, route resolve.Route, is mysql.Identity) error {
	err := g.recognise(address, is.ServerID)
	if route.Address == "" {
		return err
	}
	s := g.namedServer(address)
	switch was := s.instance.Load(); {
	case err != nil:
	case route.Failure == nil:
		s.trusted.Store(&route.Address)
		if is.Instance != "" {
			s.instance.Store(&is.Instance)
		}
	case was == nil || is.Instance == "":
		err = fmt.Errorf("%w: %w", errUnidentified, route.Failure)
	case *was != is.Instance:
		err = &anotherServerError{address, is.ServerID + " (" + is.Instance + ")", "the server (" + *was + ")"}
	}
	if err != nil {
		s.trusted.Store(nil)
	}
	return err
}

func isAnotherServer(err error) bool {
	_, is := errors.AsType[*anotherServerError](err)
	return is
}

// Vouch implements mysql.Dialer.Vouch. It asks for the server's identity if DNS fails, or leads to an unchecked address.
// It asks on a second connection, with the probes' account. So another server sees no client's login, and the query
// leaves nothing in a client's session.
func (p *Proxy) Vouch(ctx context.Context, address string, route resolve.Route) error {
	for _, g := range p.live.Load().groups {
		if _, probed := g.servers.Load(address); probed && slices.Contains(g.addresses(), address) {
			return p.vouch(ctx, g, address, route)
		}
	}
	if route.Failure != nil {
		return fmt.Errorf("%w: %w", errUnidentified, route.Failure)
	}
	return nil
}

func (p *Proxy) vouch(ctx context.Context, g *group, address string, route resolve.Route) error {
	s, connected := g.namedServer(address), time.Now()
	trusted := func() bool {
		at := s.trusted.Load()
		return route.Failure == nil && at != nil && *at == route.Address
	}
	if trusted() {
		return nil
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return fmt.Errorf("wait for the identity of the server at %s: %w", route.Address, ctx.Err())
	}
	if trusted() || s.passed == route.Address && s.began.After(connected) { // a check covers the connections that were open before it
		return nil
	}
	a, d, is, began := p.live.Load().accounts[g.name], p.dialer(g.name), mysql.Identity{}, time.Now()
	d.Identified = func(who mysql.Identity) { is = who }
	d.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return resolve.Dialer{}.DialContext(ctx, network, route.Address)
	}
	switch err := d.Probe(ctx, address, a.user, a.password); {
	case err == nil:
	case route.Failure == nil: // DNS names this server, so a fault of the probes' account must not stop clients
		if mysql.Refused(err) {
			s.trusted.Store(&route.Address)
		}
		return nil
	default: // not wrapped, because a client would take the refusal for that of its own account
		return fmt.Errorf("ask for the identity of the server at %s: %v", route.Address, err)
	}
	if err := g.identify(address, route, is); err != nil {
		return err
	}
	s.passed, s.began = route.Address, began
	return nil
}
