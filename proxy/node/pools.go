package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/transport/stream"
)

// pools holds the plain and the encrypted connections to one client or node.
type pools struct {
	byPlain map[bool]*stream.Pool
	alive   context.Context
	cancel  context.CancelFunc
}

func newPools(options func(plain bool) stream.PoolOptions) *pools {
	p := &pools{byPlain: map[bool]*stream.Pool{false: stream.NewPool(options(false)), true: stream.NewPool(options(true))}}
	p.alive, p.cancel = context.WithCancel(context.Background())
	return p
}

// leg is a stream to the next hop.
type leg struct {
	*stream.Stream
	route context.Context // ends with the next hop's login or registration
}

// open gives up when the pools close, because a frozen peer would hold the open until its timeout.
func (p *pools) open(ctx context.Context, plain bool, header, first []byte) (*leg, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.alive, cancel)()
	s, err := p.byPlain[plain].Open(ctx, header, first)
	if errors.Is(err, context.Canceled) && p.alive.Err() != nil {
		return nil, fmt.Errorf("the next hop went offline: %w", err)
	}
	if err != nil {
		return nil, err
	}
	return &leg{s, p.alive}, nil
}

// close leaves running streams alone.
func (p *pools) close() {
	for _, pool := range p.byPlain {
		pool.Close()
	}
	p.cancel()
}
