package link

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

// agentPort answers every request with how its caller was proved.
func agentPort(t *testing.T, holder *trust.Holder) string {
	port, err := Network{Trust: holder}.Listen(t.Context(), "127.0.0.1:0", 0, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	server, err := port.Frames(transport.ServerConfig{
		Hello: func(_ context.Context, p wire.Principal, req *wire.Request) (wire.Principal, *wire.Response, error) {
			p.Auth += req.Meta.Get(api.MetaToken)
			return p, &wire.Response{Data: []byte("{}")}, nil
		},
		Invoker: wire.Config{Handler: func(ctx context.Context, _ *wire.Request) (*wire.Response, error) {
			return &wire.Response{Data: []byte("by " + wire.PrincipalFrom(ctx).Auth)}, nil
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = port.Serve(t.Context()) }) // both end with the test
	running.Go(func() { _ = server.Run(t.Context()) })
	return port.Addr().String()
}

func TestPeersInEveryMode(t *testing.T) {
	cas := map[string]*trust.Authority{}
	holder := func(fleet, role, name string, mode api.TrustMode) (h *trust.Holder) {
		var err error
		if cas[fleet] == nil {
			cas[fleet], err = trust.NewAuthority(fleet)
		}
		h = trust.New()
		if err == nil {
			err = h.Certify(cas[fleet], api.Identity{Role: role, Name: name, Datasource: name + ":3306"}, mode)
		}
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	agent := func(name string, mode api.TrustMode) *trust.Holder { return holder("shop", api.RoleAgent, name, mode) }
	const mixed, closed = api.TrustMixed, api.TrustClosed
	token := func() (string, error) { return "token", nil }
	for name, c := range map[string]struct {
		caller, callee *trust.Holder
		token          func() (string, error)
		want           string // in the answer or the error
	}{
		"open":                     {nil, nil, token, "by token"},
		"only the caller enrolled": {agent("a", mixed), nil, token, "by token"},
		"only the callee enrolled": {nil, agent("b", mixed), token, "by token"},
		"both enrolled":            {agent("a", mixed), agent("b", mixed), token, "by tls"},
		"one has heard of closing": {agent("a", mixed), agent("b", closed), nil, "by tls"},
		"a token when closed":      {nil, agent("b", closed), token, "(113)"},
		"no fall back when closed": {agent("a", closed), nil, token, "does not fall back"},
		"nothing to show":          {nil, nil, nil, "--peer-token-ref"},
		"another agent":            {agent("a", mixed), agent("c", mixed), token, "in the place of b:3306"},
		"a proxy":                  {agent("a", mixed), holder("shop", api.RoleProxy, "b", mixed), token, "should have the role agent"},
		"another fleet":            {agent("a", mixed), holder("blog", api.RoleAgent, "b", mixed), token, "(110)"},
	} {
		t.Run(name, func(t *testing.T) {
			b := api.Peer{Address: "b:3306", Listen: agentPort(t, c.callee)}
			peers := Network{Trust: c.caller}.Peers(Caller{Hello: api.HelloRequest{Role: api.RoleAgent, ID: "a", Address: "a:3306"}}, c.token)
			defer peers.Close()
			answer, err := peers.To(b)(t.Context(), api.PromiseFailsafe, nil, nil)
			if err == nil && string(answer.Data) != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %+v, %v; want %q", answer, err, c.want)
			}
			if tried := peers.Try(t.Context(), b); (tried == nil) != (err == nil) {
				t.Errorf("the trial says %v, and the call %v", tried, err)
			}
		})
	}
}
