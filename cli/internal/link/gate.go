package link

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wire"
)

// strangerTime is how long a TLS connection without a certificate may stay to enrol, or after a sealed call of another site.
const strangerTime = 10 * time.Second

// guard makes a server prove each caller, and judge it again at each request and each change of the roster.
func (p *Port) guard(cfg transport.ServerConfig) transport.ServerConfig {
	n, inner := p.network, cfg
	cfg.Hello = func(ctx context.Context, caller wire.Principal, req *wire.Request) (_ wire.Principal, answer *wire.Response, err error) {
		if caller, err = n.prove(caller); err != nil {
			p.refusals.Log(api.Hello, caller, err)
		} else {
			caller, answer, err = inner.Hello(ctx, caller, req)
		}
		if err != nil && p.OnRefusal != nil {
			p.OnRefusal(caller, err)
		}
		return caller, answer, err
	}
	cfg.Invoker.Handler = func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		caller := wire.PrincipalFrom(ctx)
		err := n.admits(caller)
		if err == nil && isStranger(caller) && !slices.Contains([]string{api.TrustEnrol, api.HostJoin, api.SiteCall}, req.Name) {
			err = api.Errorf(api.Unauthenticated, "%.64s needs a certificate: give a daemon a join file, and zeroctl --identity", req.Name)
		}
		if err != nil {
			p.refusals.Log(clip.Head(req.Name, 64), caller, err)
			return nil, err
		}
		answer, err := inner.Invoker.Handler(ctx, req)
		if err == nil && req.Name == api.SiteCall && isStranger(caller) {
			p.openConns.prolong(caller.TLS, strangerTime)
		}
		return answer, err
	}
	cfg.Stranger = isStranger
	cfg.OnConnect = func(inv *wire.Invoker) {
		caller := inv.Principal()
		if isStranger(caller) {
			p.openConns.expire(caller.TLS, strangerTime, func() { inv.Stop(nil) }) // a handler knows its connection only by that
			return
		}
		p.openConns.add(inv, func() {
			if err := n.admits(caller); err != nil {
				p.refusals.Log("an open connection", caller, err)
				inv.Stop(err)
			}
		})
		if inner.OnConnect != nil {
			inner.OnConnect(inv)
		}
	}
	cfg.OnClose = func(inv *wire.Invoker, reason error) {
		if caller := inv.Principal(); isStranger(caller) {
			p.openConns.remove(caller.TLS)
			return
		}
		p.openConns.remove(inv)
		if inner.OnClose != nil {
			inner.OnClose(inv, reason)
		}
	}
	return cfg
}

// isStranger reports a TLS caller without a certificate. It may only enrol, or call as another site.
func isStranger(caller wire.Principal) bool { return caller.TLS != nil && caller.Identity == nil }

// prove adds the certificate's identity to a Hello's claims, or refuses the Hello.
func (n Network) prove(caller wire.Principal) (wire.Principal, error) {
	switch {
	case caller.TLS == nil && caller.Role == api.RoleKeeper && n.Trust.Mode() == api.TrustMixed:
		return caller, errPlainKeeper
	case caller.TLS == nil:
		return caller, n.admits(caller)
	case len(caller.TLS.PeerCertificates) == 0 && caller.ConnectionType == "":
		return caller, nil
	}
	id, err := n.Trust.Peer(caller.TLS)
	if err != nil {
		return caller, err
	}
	caller.Identity, caller.Auth = &id, "tls"
	return caller, access.Claims(id, caller.Hello)
}

var (
	errClosed = api.Errorf(api.PlainRefused, "this fleet is closed, and serves no caller without a certificate: give zeroctl an identity with --identity, "+
		"and a daemon a join file from `zeroctl trust token`; upgrade a program that knows neither")
	errPlainKeeper = api.Errorf(api.PlainRefused, "the keepers of this fleet speak only TLS with each other: give this keeper a join file from `zeroctl trust token keeper NAME`")
)

// admits judges a caller by the current roster. It takes no lock.
func (n Network) admits(caller wire.Principal) error {
	switch {
	case caller.Identity != nil:
		return n.Trust.Check(*caller.Identity)
	case caller.TLS == nil && n.mode() == api.TrustClosed:
		return errClosed
	}
	return nil
}

// mode is the roster's mode. A daemon that waits for its first identity counts as closed.
func (n Network) mode() api.TrustMode {
	if _, enrolled := n.Trust.Identity(); !enrolled && n.member.awaitsIdentity() {
		return api.TrustClosed
	}
	return n.Trust.Mode()
}

// openConns holds a port's open connections. Each has a function that checks its caller against the current roster, and
// closes the connection if the roster refuses that caller.
type openConns struct {
	mu      sync.Mutex
	reviews map[any]func()
	timers  map[any]*time.Timer
}

// add also reviews the connection, because the roster may have changed since its handshake.
func (a *openConns) add(conn any, review func()) {
	a.mu.Lock()
	if a.reviews == nil {
		a.reviews = make(map[any]func())
	}
	a.reviews[conn] = review
	a.mu.Unlock()
	review()
}

// expire calls end after a while, unless the connection is removed before. The first call for a connection counts.
func (a *openConns) expire(conn any, after time.Duration, end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.timers == nil {
		a.timers = make(map[any]*time.Timer)
	}
	if a.timers[conn] == nil {
		a.timers[conn] = time.AfterFunc(after, end)
	}
}

// prolong restarts the wait of expire.
func (a *openConns) prolong(conn any, after time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if timer := a.timers[conn]; timer != nil {
		timer.Reset(after)
	}
}

func (a *openConns) remove(conn any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if timer := a.timers[conn]; timer != nil {
		timer.Stop()
	}
	delete(a.timers, conn)
	delete(a.reviews, conn)
}

func (a *openConns) review() {
	a.mu.Lock()
	reviews := slices.Collect(maps.Values(a.reviews))
	a.mu.Unlock()
	for _, review := range reviews {
		review()
	}
}
