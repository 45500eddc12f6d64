package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/wire"
)

var (
	// ErrNoKeeper means that the call could not connect to any endpoint.
	ErrNoKeeper = errors.New("no keeper reachable")
	// ErrClientClosed means that Close was called.
	ErrClientClosed = errors.New("client is closed")
)

// ClientConfig configures a [Client]. Zero values select the defaults.
type ClientConfig struct {
	Endpoints []string // host:port of keepers, at least one; names are resolved at every dial

	// Hello introduces the caller, at least by Role and ID. The client sets
	// Version.
	Hello api.HelloRequest
	// Token returns the caller's secret for each new connection; nil: no token.
	Token func() (string, error)
	TLS   *tls.Config // nil: none; without ServerName the endpoint's host is verified

	Handler wire.Handler // serves the keepers' requests; nil: none are served
	// Invoker sets every connection's limits and timeouts. PingInterval defaults
	// to 500 ms and PingTimeout to 1 s. Handler overrides Invoker.Handler.
	Invoker wire.Config

	// OnConnect is called in link mode (see Run) for every new command
	// connection. ctx ends with the connection. An error closes the connection.
	OnConnect func(ctx context.Context, inv *wire.Invoker, leader api.LeaderHint) error

	DialTimeout time.Duration // to connect, TLS and Hello included; 1 s
	BackoffMin  time.Duration // first pause between attempts; jitter takes off up to half; 20 ms
	BackoffMax  time.Duration // the pause doubles up to this; 500 ms
	GreyTime    time.Duration // how long an unreachable endpoint is a last resort; 1 s
	IdleTime    time.Duration // a later call closes connections unused for this long; 30 s
	MaxConns    int           // connections at once, besides the link; 16

	// Dial replaces the network; nil: TCP.
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Logger hclog.Logger // nil: quiet

	// DialPeer replaces Dial and TLS with connections whose peer may be proved. An [*api.Error] of DialPeer refuses that peer.
	DialPeer func(ctx context.Context, address string) (Dialled, error)
	// DialOver is DialPeer over the connections that relay makes, which a follower passes on to the leader at address.
	// If it is nil, the client reaches the leader only directly.
	DialOver func(ctx context.Context, address string, relay func(context.Context) (net.Conn, error)) (Dialled, error)
	// PlainHello replaces Hello on a connection without TLS, for a role that older keepers do not serve. It may be nil.
	PlainHello *api.HelloRequest
	// Members returns the addresses of all keepers as the caller last learnt them, which the client tries besides Endpoints. It may be nil.
	Members func() []string
}

// Validate refuses a client without endpoints, endpoints without a port and
// negative values.
func (c ClientConfig) Validate() error {
	if len(c.Endpoints) == 0 {
		return errors.New("client config: no endpoints")
	}
	for _, e := range c.Endpoints {
		if _, port, err := net.SplitHostPort(e); err != nil || port == "" {
			return fmt.Errorf("client config: endpoint %q is not host:port", e)
		}
	}
	if c.MaxConns < 0 || min(c.DialTimeout, c.BackoffMin, c.BackoffMax, c.GreyTime, c.IdleTime) < 0 {
		return errors.New("client config: limits and times must not be negative")
	}
	return c.Invoker.Validate()
}

func (c ClientConfig) withDefaults() ClientConfig {
	preset := func(d *time.Duration, value time.Duration) {
		if *d == 0 {
			*d = value
		}
	}
	preset(&c.DialTimeout, time.Second)
	preset(&c.BackoffMin, 20*time.Millisecond)
	preset(&c.BackoffMax, 500*time.Millisecond)
	preset(&c.GreyTime, time.Second)
	preset(&c.IdleTime, 30*time.Second)
	preset(&c.Invoker.CallTimeout, 30*time.Second)
	// The client must leave a vanished leader before the next leader has waited
	// out the leases.
	preset(&c.Invoker.PingInterval, 500*time.Millisecond)
	preset(&c.Invoker.PingTimeout, time.Second)
	if c.MaxConns == 0 {
		c.MaxConns = 16
	}
	if c.Dial == nil {
		c.Dial = resolve.Dialer{Proves: c.TLS != nil}.DialContext
	}
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Handler != nil {
		c.Invoker.Handler = c.Handler
	}
	if c.Invoker.Logger == nil {
		c.Invoker.Logger = c.Logger
	}
	if c.Invoker.Counters == nil {
		c.Invoker.Counters = new(wire.Counters)
	}
	return c
}

// Client talks to a group of keepers. It finds and follows the leader, and
// retries where that is safe. A Client is safe for concurrent use.
type Client struct {
	cfg   ClientConfig
	guide *guide
	pool  *pool
	link  atomic.Pointer[link] // the command connection's state while Run runs, and otherwise nil

	detour   atomic.Pointer[detour] // nil unless the latest command connection is relayed
	refusals refusals
	greeted  atomic.Pointer[api.HelloAnswer] // the latest answer to a Hello, with which recognise compares the next

	ctx    context.Context // of all connections; ended by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// NewClient makes a client. It does no I/O: the first call connects.
func NewClient(cfg ClientConfig) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	c := &Client{cfg: cfg.withDefaults()}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.guide = newGuide(c.cfg.Endpoints, c.cfg.GreyTime)
	c.guide.members = c.cfg.Members
	c.pool = &pool{client: c, entries: make(map[string]*pooled)}
	return c, nil
}

// Close ends all connections, calls and Run, and waits for their goroutines.
func (c *Client) Close() error {
	c.pool.close()
	c.cancel()
	c.wg.Wait()
	return nil
}

// Call sends a request to the leader and waits for the answer, as
// [wire.Invoker.Call] does. A ctx without a deadline gets Invoker.CallTimeout.
//
// Call retries a request that certainly did not happen: the keeper was
// unreachable, busy, not ready or not the leader. If the request may have
// happened, Call returns [api.ErrOutcomeUnknown] at once. If no keeper was
// reachable, Call returns ErrNoKeeper. If the keepers and the client do not
// accept each other's certificates, Call returns that refusal. Use Query for reads and a [Session] for
// writes that must happen exactly once.
func (c *Client) Call(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	return c.do(ctx, &request{name: name, body: body, manner: callOnce, meta: func() wire.Meta { return meta }})
}

// Query is Call for a request that changes nothing: it is also repeated when its
// answer was lost.
func (c *Client) Query(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	return c.do(ctx, &request{name: name, body: body, manner: callQuery, meta: func() wire.Meta { return meta }})
}

// QueryStream is Query for a streamed answer ([wire.Invoker.Stream]). An
// interrupted stream restarts from the beginning. Each attempt calls taker for
// a function that receives the parts. That function's errors must be
// [*api.Error].
func (c *Client) QueryStream(ctx context.Context, name string, meta wire.Meta, body []byte, taker func() func(part []byte) error) error {
	_, err := c.do(ctx, &request{name: name, body: body, manner: callQuery, meta: func() wire.Meta { return meta }, taker: taker})
	return err
}

// CallAt sends a request to one endpoint, leader or not, and follows no hint.
// It retries only if a pooled connection ended before the request was sent.
func (c *Client) CallAt(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	if l := c.link.Load(); l != nil {
		if inv, address := l.current(); inv != nil && address == endpoint && inv.Err() == nil {
			return inv.Call(ctx, name, meta, body)
		}
	}
	for again := true; ; again = false {
		e, fresh, err := c.pool.get(ctx, endpoint)
		if err != nil {
			return nil, fmt.Errorf("call %s: %w", name, err)
		}
		resp, err := e.inv.Call(ctx, name, meta, body)
		c.pool.put(e)
		if again && !fresh && errors.Is(err, wire.ErrNotSent) && e.inv.Err() != nil && ctx.Err() == nil {
			continue
		}
		return resp, err
	}
}

// Greet returns the Hello answer of the keeper at endpoint. Later calls reuse
// the connection.
func (c *Client) Greet(ctx context.Context, endpoint string) (api.HelloAnswer, error) {
	e, _, err := c.pool.get(ctx, endpoint)
	if err != nil {
		return api.HelloAnswer{}, err
	}
	defer c.pool.put(e)
	return e.hello, nil
}

// Leader returns the last known leader. The address is empty if none is known.
func (c *Client) Leader() api.LeaderHint { return c.guide.known() }

// Connected reports whether link mode has its command connection.
func (c *Client) Connected() bool { return c.CommandConnection() != nil }

// CommandConnection is the invoker of link mode's connection, nil while there is none.
func (c *Client) CommandConnection() *wire.Invoker {
	if l := c.link.Load(); l != nil {
		inv, _ := l.current()
		return inv
	}
	return nil
}

// bounded gives ctx a deadline if it has none.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.cfg.Invoker.CallTimeout)
}
