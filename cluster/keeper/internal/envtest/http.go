package envtest

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	_ "unsafe" // for go:linkname

	_ "github.com/zerokeeper/zero/cluster/keeper/hook" // sets dialWebhook before init replaces it
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// Package hook is released, so an exported dialer would stay public for good.
//
//go:linkname dialWebhook github.com/zerokeeper/zero/cluster/keeper/hook.dialTCP
var dialWebhook func(ctx context.Context, network, address string) (net.Conn, error)

func init() { dialWebhook = simnet.DialContext }

// ServeHTTP serves handler on the network of the test's bubble, until the test ends. A webhook reaches it by its URL.
func ServeHTTP(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	l, err := simnet.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server
}
