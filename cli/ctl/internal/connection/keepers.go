package connection

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// Keepers is zeroctl's interface to the keepers. in becomes the JSON request, and out, if not nil, receives the
// answer. An answer that is not OK returns an *api.Error. If no keeper answers, the error is exit.ErrUnreachable.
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

// Options say how the keepers are reached.
type Options struct {
	Endpoints   []string      // machine ports, host:port
	Consistency string        // of reads; empty is linearizable
	MaxAge      time.Duration // of stale reads; 0: any
	Logger      hclog.Logger
	Identity    *trust.Holder // nil: plain connections, as an operator
}

// NodeTimeout bounds the request to one keeper, so that a black-holed keeper cannot hide the others.
const NodeTimeout = 2 * time.Second
