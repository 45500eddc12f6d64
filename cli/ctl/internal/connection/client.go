package connection

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Client implements Keepers with a transport.Client.
type Client struct {
	client    *transport.Client
	session   *transport.Session
	reads     wire.Meta
	endpoints []string

	greeted sync.Once
	mixed   error // set when the endpoints belong to different keeper groups
}

// greetGrace, plus twice the first keeper's response time, is how long oneGroup waits for the other keepers.
const greetGrace = 50 * time.Millisecond

var _ Keepers = (*Client)(nil)

// NewClient makes a client that introduces itself with c.Identity, or without one as an operator. It
// connects with the first request.
func NewClient(c Options) (*Client, error) {
	network := link.Network{Trust: c.Identity}
	caller := Introduce(network, c.Endpoints)
	caller.MaxConns, caller.Logger = 2*MaxKeepers, c.Logger
	client, err := network.Keepers(caller)
	if err != nil {
		return nil, fmt.Errorf("keepers: %w", err)
	}
	k := &Client{client: client, session: client.NewSession(), endpoints: c.Endpoints}
	if c.Consistency != "" {
		k.reads = k.reads.With(api.MetaConsistency, c.Consistency)
	}
	if c.MaxAge > 0 {
		k.reads = k.reads.With(api.MetaMaxAge, strconv.FormatInt(c.MaxAge.Milliseconds(), 10))
	}
	return k, nil
}

// oneGroup asks all endpoints for their cluster id, once, and fails if the ids differ. It ignores silent keepers.
func (k *Client) oneGroup(ctx context.Context) error {
	if len(k.endpoints) < 2 {
		return nil
	}
	k.greeted.Do(func() {
		ctx, cancel := context.WithCancel(ctx)
		var asking sync.WaitGroup
		defer asking.Wait()
		defer cancel()
		type greeting struct{ endpoint, cluster string }
		answers := make(chan greeting, len(k.endpoints))
		for _, endpoint := range k.endpoints {
			asking.Go(func() {
				hello, err := k.client.Greet(ctx, endpoint)
				if err != nil {
					hello.ClusterID = "" // the request itself reports the error
				}
				answers <- greeting{endpoint, hello.ClusterID}
			})
		}
		clusters := make(map[string]string)
		began := time.Now()
		var grace <-chan time.Time
		for range k.endpoints {
			select {
			case a := <-answers:
				clusters[a.endpoint] = a.cluster
				if a.cluster != "" && grace == nil {
					grace = time.After(greetGrace + 2*time.Since(began))
				}
			case <-grace:
				k.mixed = oneGroup(clusters)
				return
			case <-ctx.Done():
				return
			}
		}
		k.mixed = oneGroup(clusters)
	})
	return k.mixed
}

// Read implements Keepers.
func (k *Client) Read(ctx context.Context, name string, in, out any) error {
	if err := k.oneGroup(ctx); err != nil {
		return err
	}
	return exchange(ctx, k.client.Query, name, k.reads, in, out)
}

// ReadStream implements Keepers.
func (k *Client) ReadStream(ctx context.Context, name string, in any, taker func() func([]byte) error) error {
	if err := k.oneGroup(ctx); err != nil {
		return err
	}
	body, err := json.Marshal(in)
	if err != nil {
		return fmt.Errorf("%s: encode the request: %w", name, err)
	}
	return k.client.QueryStream(ctx, name, k.reads, body, taker)
}

// Write implements Keepers.
func (k *Client) Write(ctx context.Context, name string, in, out any) error {
	if err := k.oneGroup(ctx); err != nil {
		return err
	}
	return exchange(ctx, k.session.Do, name, nil, in, out)
}

// At implements Keepers.
func (k *Client) At(ctx context.Context, endpoint, name string, in, out any) error {
	return exchange(ctx, rpc.To(k.client.CallAt, endpoint), name, nil, in, out)
}

// StaleAt makes a stale read at one keeper. dated is false if the keeper does not give the age of its state.
func (k *Client) StaleAt(ctx context.Context, endpoint, name string, in, out any) (age time.Duration, dated bool, err error) {
	send := func(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
		answer, err := k.client.CallAt(ctx, endpoint, name, meta, body)
		if err == nil {
			if ms, given, err := answer.Meta.Uint(api.MetaAge); given && err == nil {
				age, dated = time.Duration(ms)*time.Millisecond, true
			}
		}
		return answer, err
	}
	err = exchange(ctx, send, name, wire.Meta{}.With(api.MetaConsistency, "stale"), in, out)
	return age, dated, err
}

// Watch implements Keepers.
func (k *Client) Watch(ctx context.Context, r api.WatchRequest, each func(api.WatchLine) error) error {
	if err := k.oneGroup(ctx); err != nil {
		return err
	}
	return k.client.Watch(ctx, r, each)
}

// Close implements Keepers.
func (k *Client) Close() error { return k.client.Close() }

// exchange is rpc.Call, but accepts an empty answer, which an older keeper may send.
func exchange(ctx context.Context, send rpc.Sender, name string, meta wire.Meta, in, out any) error {
	if err := rpc.Call(ctx, send, name, meta, in, out); !errors.Is(err, rpc.ErrEmpty) {
		return err
	}
	return nil
}
