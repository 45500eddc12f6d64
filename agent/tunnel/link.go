package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	callTimeout = 10 * time.Second
	// reachTimeout bounds the way to a node, before the handshake of a command tunnel.
	reachTimeout = 5 * time.Second
	// dialStagger is how long a silent node delays the attempt at the next node.
	dialStagger = time.Second
	// A command tunnel ends after pingInterval and pingTimeout of silence. These pings are most of an idle client's traffic.
	pingInterval = 20 * time.Second
	pingTimeout  = 4 * time.Second
)

var errNoOtherNode = errors.New("no other node is available")

// link is a command tunnel, before or after its login.
type link struct {
	*wire.Invoker
	address     string
	fingerprint string
	patience    time.Duration   // how long a ping may take before the node is suspect
	ctx         context.Context // ends with the tunnel
	changed     signal
	login       atomic.Pointer[login]
	goodbye     atomic.Value // the reason that the node gave for ending the login
}

func (l *link) ping(limit time.Duration) error {
	ctx, cancel := context.WithTimeout(l.ctx, limit)
	defer cancel()
	_, err := l.Call(ctx, wire.Ping, nil, nil)
	return err
}

func (l *link) call(name string, meta wire.Meta, body, answer any) error {
	// The end of the tunnel ends the call. With l.ctx, a refusal that arrives just before that end could be lost.
	if err := rpc.Call(context.Background(), l.Call, name, meta, body, answer); err != nil {
		return fmt.Errorf("%s at node %s: %w", name, l.address, err)
	}
	return nil
}

// connect opens a command tunnel to the first node that answers and suits.
func (c *Client) connect(except string) (*link, error) {
	addresses := c.nodes.addresses(except)
	if len(addresses) == 0 {
		return nil, errNoOtherNode
	}
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	won, lost := make(chan *link), make(chan error, len(addresses))
	try := func(address string) {
		l, err := c.dial(ctx, address, except)
		if err != nil {
			c.nodes.blame(address)
			lost <- err
			return
		}
		select {
		case won <- l:
		case <-ctx.Done():
			l.Stop(nil)
			lost <- ctx.Err()
		}
	}
	var failures []error
	for i := 0; len(failures) < len(addresses); i++ {
		if i < len(addresses) {
			address := addresses[i]
			c.tasks.Go(func() { try(address) })
		}
		select {
		case l := <-won:
			return l, nil
		case err := <-lost:
			failures = append(failures, err)
		case <-time.After(dialStagger):
		}
	}
	return nil, errors.Join(failures...)
}

func (c *Client) dial(ctx context.Context, address, except string) (*link, error) {
	l, began := &link{address: address, changed: newSignal()}, time.Now()
	config := wire.Config{
		Handler: func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
			return c.handlers(l).Serve(ctx, req)
		},
		CallTimeout: callTimeout, PingInterval: pingInterval, PingTimeout: pingTimeout, MaxOneWay: 256, MaxHeld: 1 << 20,
	}
	var err error
	l.Invoker, l.fingerprint, err = c.dialTunnel(ctx, address, protocol.TLS(c.nodes.pins()...), config)
	if errors.Is(err, protocol.ErrFingerprint) {
		if pin, unvouched := c.vouched(ctx, address); unvouched == nil {
			began = time.Now()
			l.Invoker, l.fingerprint, err = c.dialTunnel(ctx, address, protocol.TLS(pin), config)
		} else {
			c.report.log.Debug("no pinned CA vouches for a node", "node", address, "reason", unvouched)
		}
	}
	if err != nil {
		return nil, err
	}
	if !c.nodes.suits(l.fingerprint, except) {
		l.Stop(nil)
		return nil, fmt.Errorf("%w at %s", errNoOtherNode, address)
	}
	l.patience = c.patience + time.Since(began) // the dial took at least two round trips
	var end context.CancelCauseFunc
	l.ctx, end = context.WithCancelCause(c.ctx)
	c.tasks.Go(func() {
		end(l.Serve(c.ctx))
		c.news.announce()
	})
	return l, nil
}

func (c *Client) dialTunnel(ctx context.Context, address string, trust *tls.Config, config wire.Config) (*wire.Invoker, string, error) {
	soon, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	conn, err := c.opts.route.dial(soon, address)
	if err != nil {
		return nil, "", fmt.Errorf("connect to node %s: %w", address, err)
	}
	return protocol.Over(ctx, conn, address, trust, config)
}

// handlers serves the node's calls on l.
func (c *Client) handlers(l *link) wire.Handlers {
	return wire.Handlers{
		protocol.Changed: func(context.Context, *wire.Request) (*wire.Response, error) {
			l.changed.raise()
			if in := c.current.Load(); in != nil && l.login.Load() == nil { // the standby's node has seen the login end
				in.use.raise()
			}
			return nil, nil
		},
		protocol.Kick: rpc.Handle(func(_ context.Context, r *rpc.Request[protocol.Goodbye]) (rpc.None, error) {
			l.goodbye.Store(r.Body.Reason)
			return rpc.None{}, nil
		}, nil),
		protocol.TargetOut: rpc.Handle(func(_ context.Context, r *rpc.Request[protocol.Demand]) (rpc.None, error) {
			if in := l.login.Load(); in != nil {
				c.offerTarget(in, r.Body)
			}
			return rpc.None{}, nil
		}, nil),
		protocol.TargetCheck: rpc.Handle(func(_ context.Context, r *rpc.Request[protocol.Targets]) (answer protocol.Targets, _ error) {
			for _, address := range r.Body.Addresses {
				if c.policy.excludes(address) {
					c.report.warn("the allow-list excludes a port forward's target", "target", address)
					answer.Addresses = append(answer.Addresses, address)
				}
			}
			return answer, nil
		}, nil),
		protocol.Token: rpc.Handle(func(_ context.Context, r *rpc.Request[protocol.NewToken]) (rpc.None, error) {
			return rpc.None{}, c.storeToken(l.login.Load(), r.Body)
		}, []string{"token"}),
	}
}

// storeToken refuses a late call from an earlier login, which could push out the valid token.
func (c *Client) storeToken(from *login, next protocol.NewToken) error {
	if from == nil || from != c.newest.Load() || next.Token == "" {
		return api.Errorf(api.Conflict, "the client takes a token only from its newest login")
	}
	err := c.file.update(func(id *Identity) { id.rotate(next) })
	if err != nil {
		c.report.warn("cannot store a new token; the old token stays valid", "error", err)
	}
	return err
}
