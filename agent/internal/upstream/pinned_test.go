package upstream

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit"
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

func TestStrangerOfTheProxiesCAIsRefused(t *testing.T) {
	ca := testkit.Issue(t, testkit.CertificateConfig{Name: "a CA"})
	proxy, stranger := testkit.Issue(t, testkit.CertificateConfig{Issuer: ca}), testkit.Issue(t, testkit.CertificateConfig{Issuer: ca})
	source := site.Source{CA: string(proxy.CertPEM) + string(ca.CertPEM)}
	if err := verify(source, "balancer.example.org", []*x509.Certificate{proxy.Leaf}); err != nil {
		t.Errorf("the proxy: %v", err)
	}
	if err := verify(source, "127.0.0.1", []*x509.Certificate{stranger.Leaf}); !errors.Is(err, errCertificate) {
		t.Errorf("a stranger: %v", err)
	}
}
