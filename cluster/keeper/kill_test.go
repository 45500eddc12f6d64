package keeper

import (
	"context"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestKillReachesTheOtherProxies: a KILL is passed on to the proxies of the cluster, but not back, and an old proxy or one
// that refuses is one that does not have the connection.
func TestKillReachesTheOtherProxies(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		asks, has := f.proxies[0], f.proxies[1]
		asks.on(api.ClientKill, func(context.Context, given) (any, error) {
			t.Error("who asks was asked")
			return api.ClientKillAnswer{Found: true}, nil
		})
		body := api.ClientKillRequest{ID: 0x7000_0001, User: "app", Query: true}
		kill := func() (answer api.ClientKillAnswer) {
			t.Helper()
			if err := send(t, asks.client, api.ClientKill, nil, body, &answer); err != nil {
				t.Fatal(err)
			}
			return answer
		}
		has.on(api.ClientKill, func(_ context.Context, g given) (any, error) {
			if got := bodyOf[api.ClientKillRequest](t, g); got != body {
				t.Errorf("asked for %+v, want %+v", got, body)
			}
			return api.ClientKillAnswer{Found: true, Code: 1095}, nil
		})
		if got := kill(); !got.Found || got.Code != 1095 {
			t.Errorf("answered %+v", got)
		}
		has.on(api.ClientKill, refuses(api.BadRequest, "no such request"))
		if got := kill(); got.Found {
			t.Errorf("nobody has it: %+v", got)
		}
	})
}
