package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Dialled is a connection of [ClientConfig.DialPeer], before its Hello.
type Dialled struct {
	Conn net.Conn
	// Peer is what the peer's certificate proves; nil on a plain connection. A proved connection carries no token.
	Peer *api.Identity
	// Outdated blocks while the connection is as good as a new one. If it returns nil, the client makes a new connection and then
	// gives up this one. If it returns an error, the client closes the connection at once. It may be nil.
	Outdated func(ctx context.Context) error
	// Remembered says that a plain connection leads to the last good address of a name that does not resolve.
	Remembered bool
}

const (
	// overlap is how long a replaced connection stays open for the calls in flight.
	overlap = time.Second
	// overlapMost bounds the further wait for slow calls and orders.
	overlapMost = 30 * time.Second
	// refusalPause is the least time between two log lines about refusals at one address.
	refusalPause = 10 * time.Second
)

// distrust is a dial that failed because one side did not accept the other's certificate, or lack of one.
// It concerns one address: another keeper may be genuine.
type distrust struct{ error }

func (d distrust) Unwrap() error { return d.error }

func isDistrust(err error) bool {
	_, is := errors.AsType[distrust](err)
	return is
}

// refusesTrust reports whether a Hello was refused for the caller's certificate.
func refusesTrust(err error) bool {
	switch code, _ := api.CodeOf(err); code {
	case api.ForeignIdentity, api.Revoked, api.IdentityExpired, api.PlainRefused:
		return true
	}
	return false
}

// refusals logs why addresses refuse this client. A daemon retries for ever, so no error of a call would show the reason.
type refusals struct {
	mu     sync.Mutex
	logged map[string]time.Time
}

func (c *Client) logRefusal(address string, err error) {
	code, _ := api.CodeOf(err)
	if !isDistrust(err) && code != api.Forbidden && code != api.Unauthenticated {
		return
	}
	r := &c.refusals
	r.mu.Lock()
	defer r.mu.Unlock()
	for a, at := range r.logged {
		if time.Since(at) >= refusalPause {
			delete(r.logged, a)
		}
	}
	if _, recent := r.logged[address]; recent {
		return
	}
	if r.logged == nil {
		r.logged = make(map[string]time.Time)
	}
	r.logged[address] = time.Now()
	c.cfg.Logger.Warn("a link is refused", "address", address, "code", int32(code), "reason", err)
}

// connection is an invoker after its Hello.
type connection struct {
	inv       *wire.Invoker
	hello     api.HelloAnswer
	outdated  func(context.Context) error // Dialled.Outdated
	roundTrip time.Duration               // of the Hello
}

// serve serves the connection until it ends. It calls replace if the connection becomes outdated.
// replace must return when its context ends.
func (c connection) serve(ctx context.Context, replace func(context.Context)) error {
	if c.outdated == nil {
		return c.inv.Serve(ctx)
	}
	watching, stop := context.WithCancel(ctx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer stop()
	watch.Go(func() {
		if err := c.outdated(watching); err == nil {
			replace(watching)
		} else if watching.Err() == nil {
			c.inv.Stop(err)
		}
	})
	return c.inv.Serve(ctx)
}

// phaseOut closes a replaced connection once its work is done. busy reports calls that must not be cut off.
func phaseOut(ctx context.Context, inv *wire.Invoker, busy func() bool) {
	defer inv.Stop(nil)
	ctx, cancel := context.WithTimeout(ctx, overlapMost)
	defer cancel()
	for wait.Sleep(ctx, overlap) && busy() {
	}
	if ctx.Err() == nil {
		_ = inv.Drain(ctx) // it fails only by cutting off an order after overlapMost
	}
}
