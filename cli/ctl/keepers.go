package ctl

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// DefaultKeeper is where a keeper of this host listens.
const DefaultKeeper = connection.DefaultKeeper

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

// ClientKeepers implements Keepers with a transport.Client.
type ClientKeepers struct{ client *connection.Client }

var _ Keepers = (*ClientKeepers)(nil)

// NewClientKeepers makes a client that introduces itself with c.Identity, or without one as an operator. It
// connects with the first request.
func NewClientKeepers(c Connection) (*ClientKeepers, error) {
	client, err := connection.NewClient(connection.Options(c))
	if err != nil {
		return nil, err
	}
	return &ClientKeepers{client: client}, nil
}

// Read implements Keepers.
func (k *ClientKeepers) Read(ctx context.Context, name string, in, out any) error {
	return k.client.Read(ctx, name, in, out)
}

// ReadStream implements Keepers.
func (k *ClientKeepers) ReadStream(ctx context.Context, name string, in any, taker func() func([]byte) error) error {
	return k.client.ReadStream(ctx, name, in, taker)
}

// Write implements Keepers.
func (k *ClientKeepers) Write(ctx context.Context, name string, in, out any) error {
	return k.client.Write(ctx, name, in, out)
}

// At implements Keepers.
func (k *ClientKeepers) At(ctx context.Context, endpoint, name string, in, out any) error {
	return k.client.At(ctx, endpoint, name, in, out)
}

// Watch implements Keepers.
func (k *ClientKeepers) Watch(ctx context.Context, r api.WatchRequest, each func(api.WatchLine) error) error {
	return k.client.Watch(ctx, r, each)
}

// Close implements Keepers.
func (k *ClientKeepers) Close() error {
	return k.client.Close()
}
