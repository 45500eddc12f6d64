package directory_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/transport/api"
)

// node is a proxy's replica with a registration.
type node struct {
	*directory.Directory
	t   *testing.T
	ref api.NodeRef
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// background runs f until stop is called or the test ends.
func background(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// follow returns a loaded replica.
func follow(t *testing.T, g *keepertest.Group) *node {
	n := &node{Directory: directory.New(g.Members[0].Client(t, api.RoleNode), nil), t: t}
	background(t, n.Run)
	must(t, n.Await(keepertest.Within(t), 1))
	return n
}

// online registers the node and sends heartbeats until silence is called.
func (n *node) online(id string) (silence func()) {
	n.ref = api.NodeRef{NodeID: id, ConnectionID: "first"}
	must(n.t, n.Write(n.t.Context(), api.TunnelNodeOnline, api.NodeRecord{NodeRef: n.ref, ServiceAddr: id + ".test:4885", Fingerprint: "pin"}, nil))
	return background(n.t, func(ctx context.Context) {
		for !errors.Is(n.Heartbeat(ctx, n.ref), api.ErrStaleGeneration) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(api.NodeBeat):
			}
		}
	})
}

func (n *node) register(id string) error {
	return n.Write(n.t.Context(), api.TunnelRegister, api.TunnelRegisterRequest{
		ClientID: id, TunnelID: "tunnel-" + id, TokenDigest: api.Digest("token"), AuthCodeDigest: api.Digest("code"), Name: "\x1b[2J" + strings.Repeat("x", 99),
	}, nil)
}

// login uses the node's id as the connection's id.
func (n *node) login(id string) (epoch uint64, err error) {
	var answer api.TunnelLoginAnswer
	err = n.Write(n.t.Context(), api.TunnelLogin, api.TunnelLoginRequest{
		LoginRef: api.LoginRef{ClientID: id, ConnectionID: n.ref.NodeID}, Node: n.ref, TokenDigest: api.Digest("token"),
	}, &answer)
	return answer.Epoch, err
}

// sees makes an operator's write and waits until the replica has it.
func (n *node) sees(g *keepertest.Group, name string, body any) (written api.Written) {
	n.t.Helper()
	g.Must(name, body, &written)
	must(n.t, n.Await(keepertest.Within(n.t), written.Index))
	return written
}

func service(name string) api.ServicePutRequest {
	return api.ServicePutRequest{TokenDigest: api.Digest("one"), ServiceSpec: api.ServiceSpec{Name: name, Hosts: []api.ServiceHost{
		{Field: api.DefaultField, Host: "web.test", Service: "http"}, {Field: "v6", Host: "2001:db8::1", Service: "80"},
	}}}
}

// wantNoDigest checks an operator's raw answer.
func wantNoDigest(t *testing.T, g *keepertest.Group, name string, body any) {
	t.Helper()
	var answer json.RawMessage
	g.Must(name, body, &answer)
	if bytes.Contains(bytes.ToLower(answer), []byte("digest")) {
		t.Errorf("%s shows a digest: %s", name, answer)
	}
}
