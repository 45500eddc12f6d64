package link

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// named is an address on which nothing can listen. Only a relay leads from it to the test's port.
const named = "127.0.0.1:0"

// open serves a port whose Hello answers with the caller's id and token. It returns a network that leads there, and the
// listener of the protocol "TEST".
func open(t *testing.T) (Network, net.Listener) {
	port, err := Network{}.Listen(t.Context(), "127.0.0.1:0", 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	other := port.Match("TEST")
	server, err := port.Frames(transport.ServerConfig{
		Invoker: wire.Config{Handler: func(context.Context, *wire.Request) (*wire.Response, error) { return nil, errors.ErrUnsupported }},
		Hello: func(_ context.Context, caller wire.Principal, req *wire.Request) (wire.Principal, *wire.Response, error) {
			data, err := json.Marshal(api.HelloAnswer{ClusterID: caller.ID + "/" + req.Meta.Get(api.MetaToken)})
			return caller, &wire.Response{Data: data}, err
		},
	})
	if err != nil {
		t.Fatal(errors.Join(err, port.Close()))
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, serve := range []func(context.Context) error{port.Serve, server.Run} {
		running.Go(func() {
			if err := serve(t.Context()); err != nil && t.Context().Err() == nil {
				t.Error(err)
			}
		})
	}
	return Network{Relays: map[string]string{named: port.Addr().String()}}, other
}

func TestEveryClientUsesTheNetwork(t *testing.T) {
	n, _ := open(t)
	caller := Caller{Keepers: []string{named}, Hello: api.HelloRequest{Role: api.RoleOperator, ID: "ann"}}
	for name, test := range map[string]struct {
		client func() (*transport.Client, error)
		want   string
	}{
		"Keepers": {func() (*transport.Client, error) { return n.Keepers(caller) }, "ann/"},
		"Leader":  {func() (*transport.Client, error) { return n.Leader(caller, time.Second, nil) }, "ann/"},
	} {
		t.Run(name, func(t *testing.T) {
			client, err := test.client()
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if answer, err := client.Greet(t.Context(), named); err != nil || answer.ClusterID != test.want {
				t.Errorf("the port saw %q, want %q: %v", answer.ClusterID, test.want, err)
			}
		})
	}
}

func TestDialOutlivesItsContext(t *testing.T) {
	n, other := open(t)
	ctx, cancel := context.WithCancel(t.Context())
	conn, err := n.Dial(ctx, named)
	cancel()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(conn, "TEST data"); errors.Join(err, conn.Close()) != nil {
		t.Fatal(err)
	}
	accepted, err := other.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	if got, err := io.ReadAll(accepted); string(got) != "TEST data" {
		t.Errorf("%q, %v", got, err)
	}
}
