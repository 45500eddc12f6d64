package benchmark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/cli/bench"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// invokeConn speaks op 2, for reads with a consistency that op 0 does not have.
type invokeConn struct {
	ctx     context.Context // of the load
	client  *transport.Client
	address string // the keeper that is read from
	meta    wire.Meta
}

// dialInvoke connects to one keeper; writes go to the leader wherever it is.
func dialInvoke(ctx context.Context, a *app.App, address, consistency string) (bench.Conn, error) {
	client, err := a.Conn.Network().Keepers(connection.Introduce(a.Conn.Network(), []string{address}))
	if err != nil {
		return nil, err
	}
	c := &invokeConn{ctx: ctx, client: client, address: address, meta: wire.Meta{{Key: api.MetaConsistency, Value: consistency}}}
	if err := c.Get([]byte(bench.KeyPrefix)); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", address, err), client.Close())
	}
	return c, nil
}

func (c *invokeConn) Close() error { return c.client.Close() }

func (c *invokeConn) Put(key, value []byte) error {
	request := api.SectionRequest{Data: value}
	request.ID, request.Section = keysOf(key)
	return c.ask(request, func(ctx context.Context, body []byte) error {
		_, err := c.client.Call(ctx, api.SectionPut, nil, body)
		return err
	})
}

func (c *invokeConn) Get(key []byte) error {
	var request api.SectionRequest
	request.ID, request.Section = keysOf(key)
	return c.ask(request, func(ctx context.Context, body []byte) error {
		_, err := c.client.CallAt(ctx, c.address, api.SectionGet, c.meta, body)
		if errors.Is(err, api.ErrKeyMissing) {
			return nil // a miss costs the keeper as much as a hit
		}
		return err
	})
}

// ask sends a request with a deadline. The client reconnects automatically, so every error except a timeout
// becomes Refused.
func (c *invokeConn) ask(request api.SectionRequest, send func(context.Context, []byte) error) error {
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode the request: %w", err)
	}
	ctx, cancel := context.WithTimeout(c.ctx, benchTimeout)
	defer cancel()
	if err = send(ctx, body); err == nil || ctx.Err() != nil {
		return err
	}
	code, _ := api.CodeOf(err)
	return &bench.Refused{Msg: code.String()}
}
