package link

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/wire"
)

var dns = testkit.InstallDNS()

func TestPlainLinksWhileDNSFails(t *testing.T) {
	var hello atomic.Value
	port := must(Network{}.Listen(t.Context(), "127.0.0.1:0", 0, nil))
	server := must(port.Frames(transport.ServerConfig{
		Invoker: wire.Config{Handler: func(context.Context, *wire.Request) (*wire.Response, error) { return nil, errors.ErrUnsupported }},
		Hello: func(_ context.Context, caller wire.Principal, _ *wire.Request) (wire.Principal, *wire.Response, error) {
			return caller, &wire.Response{Data: must(json.Marshal(hello.Load()))}, nil
		},
	}))
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, serve := range []func(context.Context) error{port.Serve, server.Run} {
		running.Go(func() {
			if err := serve(t.Context()); err != nil && t.Context().Err() == nil {
				t.Error(err)
			}
		})
	}
	name := dns.Name("127.0.0.1")
	address := strings.Replace(port.Addr().String(), "127.0.0.1", name.Host, 1)
	caller := Caller{Keepers: []string{address}, Hello: api.HelloRequest{Role: api.RoleProxy, ID: "p1"}}
	keepers, peers := must(Network{}.Keepers(caller)), Network{}.Peers(caller, func() (string, error) { return "token", nil })
	defer keepers.Close()
	defer peers.Close()
	for _, link := range []struct {
		own, stranger api.HelloAnswer
		try           func(context.Context) error
	}{
		{api.HelloAnswer{ClusterID: "ours", MemberID: "k1"}, api.HelloAnswer{ClusterID: "theirs", MemberID: "k1"},
			func(ctx context.Context) error { _, err := keepers.Try(ctx, address); return err }},
		{api.HelloAnswer{Name: "db1"}, api.HelloAnswer{Name: "db9"},
			func(ctx context.Context) error { return peers.Try(ctx, api.Peer{Listen: address}) }},
	} {
		hello.Store(link.own)
		testkit.Await(t, "the peer while DNS works", link.try)
		name.Refuse()
		testkit.Await(t, "the peer while DNS fails", link.try)
		hello.Store(link.stranger)
		eventually(t, "a stranger is refused", func() bool {
			err := link.try(t.Context())
			return err != nil && strings.Contains(err.Error(), "another program answers")
		})
		eventually(t, "the rehearsal reports the name", func() bool {
			found := drill.New(0, func() []drill.Check { return nil }, nil).Report().Findings
			return len(found) == 1 && found[0].Kind == "dns-failing" && strings.Contains(found[0].Text, name.Host)
		})
		name.Move("127.0.0.1")
		testkit.Await(t, "a successor that DNS names", link.try)
	}
}
