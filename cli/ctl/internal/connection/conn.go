package connection

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// Dial makes a client of the keepers.
type Dial func(Options) (Keepers, error)

// Conn is one run's connection to the keepers. Flags set its exported fields, and the first request opens it.
type Conn struct {
	Endpoints   []string      // --keepers, and the members that RecallKeepers adds
	Identity    string        // --identity: a file, NoIdentity, or empty for the default file
	Timeout     time.Duration // of one request
	Consistency string        // of reads; empty is linearizable
	MaxAge      time.Duration // of stale reads; 0: any
	Verbose     bool

	dial      Dial
	printer   *printer.Printer
	lookupEnv func(string) (string, bool)
	now       func() time.Time

	client       Keepers // nil until Connect
	network      link.Network
	plainKeepers []string // they lack the join file, so zeroctl does not present its new identity
}

// New returns an unopened Conn with the default settings. p gets its warnings and progress.
func New(dial Dial, p *printer.Printer, lookupEnv func(string) (string, bool), now func() time.Time) *Conn {
	return &Conn{Endpoints: []string{DefaultKeeper}, Timeout: 10 * time.Second, dial: dial, printer: p, lookupEnv: lookupEnv, now: now}
}

// WithPrinter returns a copy that reports to p. The two share a client that c has opened already.
func (c *Conn) WithPrinter(p *printer.Printer) *Conn {
	other := *c
	other.printer = p
	return &other
}

// Network returns what makes every connection to keepers and proxies. It has the identity after Identify or Connect.
func (c *Conn) Network() link.Network { return c.network }

// Write sends a change within --timeout plus extra.
func (c *Conn) Write(ctx context.Context, extra time.Duration, name string, in, out any) error {
	client, err := c.Connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+extra)
	defer cancel()
	defer c.printer.Progress("waiting for the keepers")()
	return client.Write(ctx, name, in, out)
}

// Opened reports whether the command has needed the keepers.
func (c *Conn) Opened() bool { return c.client != nil }

// Connect makes the client when it is first needed.
func (c *Conn) Connect() (Keepers, error) {
	if c.client != nil {
		return c.client, nil
	}
	if err := c.Identify(); err != nil {
		return nil, err
	}
	log := hclog.NewNullLogger()
	if c.Verbose {
		log = hclog.New(&hclog.LoggerOptions{Name: "zeroctl", Level: hclog.Trace, Output: c.printer.Stderr()})
	}
	client, err := c.dial(Options{Endpoints: c.Endpoints, Consistency: c.Consistency, MaxAge: c.MaxAge, Logger: log, Identity: c.network.Trust})
	if err != nil {
		return nil, err
	}
	c.client = client
	return client, nil
}

// ConnectStale replaces the client with one that reads from the keepers that answered, whatever their state.
func (c *Conn) ConnectStale(nodes []Node) (Keepers, error) {
	_ = c.client.Close() // it has no request left
	stale := *c
	stale.client, stale.Consistency, stale.Endpoints = nil, "stale", nil
	for _, n := range nodes {
		if n.Reachable {
			stale.Endpoints = append(stale.Endpoints, n.Endpoint)
		}
	}
	client, err := stale.Connect()
	c.client = client
	return client, err
}

// Read sends a query within --timeout.
func (c *Conn) Read(ctx context.Context, name string, in, out any) error {
	return c.Reader().Read(ctx, name, in, out)
}

// ConnectShared opens a client for concurrent use, with the identity that Identify has found. The Reader draws no progress.
func (c *Conn) ConnectShared() (*Client, Reader, error) {
	client, err := NewClient(Options{Endpoints: c.Endpoints, Identity: c.network.Trust})
	if err != nil {
		return nil, Reader{}, err
	}
	c.client = client
	reader := c.Reader()
	reader.Connect = func() (Keepers, error) { return client, nil }
	reader.Progress = func(string, ...any) func() { return func() {} }
	return client, reader, nil
}

// DialOther makes a client for other keepers or another identity than c's. The caller closes it.
func (c *Conn) DialOther(endpoints []string, identity *trust.Holder) (Keepers, error) {
	return c.dial(Options{Endpoints: endpoints, Identity: identity, Logger: hclog.NewNullLogger()})
}

// WriteAs sends one change in another person's name, over a connection of its own.
func (c *Conn) WriteAs(ctx context.Context, person string, identity *trust.Holder, name string, in, out any) error {
	network := link.Network{Trust: identity}
	caller := Introduce(network, c.Endpoints)
	caller.Hello.ID = person
	client, err := network.Keepers(caller)
	if err != nil {
		return api.Errorf(api.BadRequest, "keepers: %v", err)
	}
	defer client.Close()
	return (&Client{client: client, session: client.NewSession(), endpoints: c.Endpoints}).Write(ctx, name, in, out)
}

// Finish closes the client, if one is open. It returns the command's error, with the cause added if the leader is out of reach.
func (c *Conn) Finish(ctx context.Context, failure error) error {
	if c.client == nil {
		return failure
	}
	failure = c.explainRedirect(ctx, failure)
	// The command has its answer, so a close error changes nothing.
	_ = c.client.Close()
	return failure
}
