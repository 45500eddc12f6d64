package upstream

import (
	"crypto/tls"
	"encoding/pem"
	"net"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/site"
)

func TestPinnedProxyUnderAnotherName(t *testing.T) {
	own, err := auth.Own(t.TempDir(), "proxy-1", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	pinned, err := own.Get(nil)
	if err != nil {
		t.Fatal(err)
	}
	source := site.Source{User: site.User("orders"), CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pinned.Leaf.Raw}))}
	near, far := net.Pipe()
	defer near.Close()
	go func() {
		defer far.Close()
		_ = tls.Server(far, &tls.Config{GetCertificate: own.Get}).Handshake() // the client reports a failure
	}()
	if err := tls.Client(near, tlsFor(source, "balancer.example.org")).HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
}
