package ctl

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// Keepers is zeroctl's interface to the keepers. in becomes the JSON request, and out, if not nil, receives the
// answer. An answer that is not OK returns an *api.Error. If no keeper answers, the error is ErrUnreachable.
type Keepers interface {
	// Read sends a request that changes nothing. It finds the leader and tries
	// again until ctx ends.
	Read(ctx context.Context, name string, in, out any) error
	// ReadStream is Read for an answer in parts. Each attempt calls taker for a fresh receiver and starts at the first
	// part.
	ReadStream(ctx context.Context, name string, in any, taker func() func(part []byte) error) error
	// Write sends a change in a session, so the change applies once despite retries.
	Write(ctx context.Context, name string, in, out any) error
	// At asks the keeper at endpoint and no other.
	At(ctx context.Context, endpoint, name string, in, out any) error
	// Watch streams changes from any keeper to each, until ctx ends.
	Watch(ctx context.Context, r api.WatchRequest, each func(api.WatchLine) error) error
	// Close ends the connections.
	Close() error
}

// Connection is how the keepers are reached.
type Connection struct {
	Endpoints   []string      // machine ports, host:port
	Consistency string        // of reads; empty is linearizable
	MaxAge      time.Duration // of stale reads; 0: any
	Logger      hclog.Logger
	Identity    *trust.Holder // nil: plain connections, as an operator
}

// nodeTimeout bounds the request to one keeper, so that a black-holed keeper cannot hide the others.
const nodeTimeout = 2 * time.Second

// write sends a change within --timeout plus extra.
func (a *app) write(ctx context.Context, extra time.Duration, name string, in, out any) error {
	client, err := a.connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout+extra)
	defer cancel()
	defer a.progress("waiting for the keepers")()
	return client.Write(ctx, name, in, out)
}

// connect makes the client when it is first needed.
func (a *app) connect() (Keepers, error) {
	if a.client != nil {
		return a.client, nil
	}
	if err := a.identify(); err != nil {
		return nil, err
	}
	log := hclog.NewNullLogger()
	if a.verbose {
		log = hclog.New(&hclog.LoggerOptions{Name: "zeroctl", Level: hclog.Trace, Output: a.streams.Err})
	}
	client, err := a.deps.Connect(Connection{Endpoints: a.keepers, Consistency: a.consistency, MaxAge: a.maxAge, Logger: log, Identity: a.network.Trust})
	if err != nil {
		return nil, err
	}
	a.client = client
	return client, nil
}
