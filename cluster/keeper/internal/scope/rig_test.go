package scope_test

import (
	"context"
	"crypto/tls"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

// rig puts ports with a CA of their own before a keeper.
type rig struct {
	*keepertest.Group
	t         *testing.T
	authority *trust.Authority
	holder    *trust.Holder // the ports'
	secure    string        // the address of the port for op 2
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRig(t *testing.T, keepers int) *rig {
	authority, err := trust.NewAuthority("test")
	must(t, err)
	r := &rig{Group: keepertest.Start(t, keepers), t: t, authority: authority}
	r.holder = r.issue(api.Identity{Role: api.RoleKeeper, Name: "k"})
	k := r.Leader().Keeper
	_, r.secure = r.serve(r.holder.ServerTLS(), transport.ServerConfig{
		Invoker: wire.Config{Handler: k.Handler()},
		Hello: func(ctx context.Context, caller wire.Principal, req *wire.Request) (wire.Principal, *wire.Response, error) {
			id, err := r.holder.Peer(caller.TLS)
			if err != nil {
				return caller, nil, err
			}
			caller.Identity = &id
			return k.Hello(ctx, caller, req)
		},
	})
	return r
}

func (r *rig) issue(id api.Identity) *trust.Holder {
	holder, err := r.authority.Issue(id)
	must(r.t, err)
	return holder
}

// serve runs a server until the test ends. It speaks TLS if it gets a configuration.
func (r *rig) serve(secure *tls.Config, cfg transport.ServerConfig) (*transport.Server, string) {
	server, err := transport.NewServer(cfg)
	must(r.t, err)
	l, err := simnet.Listen("127.0.0.1:0")
	must(r.t, err)
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(r.t.Context(), l); err != nil {
			r.t.Error(err)
		}
	})
	r.t.Cleanup(serving.Wait)
	return server, l.Addr().String()
}

// caller sends requests under a certificate.
type caller struct {
	*transport.Client
	r    *rig
	name string
}

func (r *rig) as(id api.Identity) caller {
	client, err := transport.NewClient(transport.ClientConfig{
		Dial: simnet.DialContext, Endpoints: []string{r.secure}, TLS: r.issue(id).ClientTLS(api.RoleKeeper), DialTimeout: keepertest.Patience,
		Hello: api.HelloRequest{Role: id.Role, ID: "claimed", Cluster: id.Cluster, Address: id.Datasource + id.Cluster, Incarnation: "i"},
	})
	must(r.t, err)
	r.t.Cleanup(func() { must(r.t, client.Close()) })
	return caller{client, r, id.Role + " " + id.Name}
}

func (c caller) ask(request string, body, answer any) error {
	return rpc.Call(keepertest.Within(c.r.t), rpc.To(c.CallAt, c.r.secure), request, nil, body, answer)
}

func (c caller) gets(code api.Code, request string, body any) {
	c.r.t.Helper()
	keepertest.WantCode(c.r.t, request+" of the "+c.name, c.ask(request, body, nil), code)
}
