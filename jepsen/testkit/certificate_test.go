package testkit

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"testing"
)

func TestCertificates(t *testing.T) {
	ca := Issue(t, CertificateConfig{Name: "ca"})
	leaf := Issue(t, CertificateConfig{Issuer: ca, Hosts: []string{"db.test", "192.0.2.1"}})
	for _, tt := range []struct {
		cert, root *Certificate
		host       string
		valid      bool
	}{{ca, ca, Loopback, true}, {leaf, ca, "db.test", true}, {leaf, ca, "192.0.2.1", true}, {leaf, ca, Loopback, false}, {ca, leaf, Loopback, false}} {
		if _, err := tt.cert.Leaf.Verify(x509.VerifyOptions{Roots: tt.root.Pool(), DNSName: tt.host}); (err == nil) != tt.valid {
			t.Errorf("%s for %s, trusting %s: %v", tt.cert.Leaf.Subject, tt.host, tt.root.Leaf.Subject, err)
		}
	}
	dir := t.TempDir()
	for _, key := range []string{"cert.pem", "key.pem"} {
		certFile, keyFile := filepath.Join(dir, "cert.pem"), filepath.Join(dir, key)
		must(t, leaf.Write(certFile, keyFile))
		_, err := tls.LoadX509KeyPair(certFile, keyFile)
		must(t, err)
	}
}
