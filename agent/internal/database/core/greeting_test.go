package core

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"os"
	"strings"
	"testing"
)

// capturedLogin returns the greeting, the certificate and the OK packet of a login to MariaDB 11.8.9 with the password
// "secret".
func capturedLogin(t testing.TB) (hello, certificate, ok []byte) {
	t.Helper()
	text, err := os.ReadFile("testdata/login-11.8.txt")
	if err != nil {
		t.Fatal(err)
	}
	var parts [3][]byte
	for i, line := range strings.Fields(string(text)) {
		if parts[i], err = base64.StdEncoding.DecodeString(line); err != nil {
			t.Fatal(err)
		}
	}
	return parts[0], parts[1], parts[2]
}

// TestPasswordProvesCertificate: a new MariaDB has a certificate that nobody has signed, and its replicas verify it.
func TestPasswordProvesCertificate(t *testing.T) {
	hello, der, ok := capturedLogin(t)
	g, parsed := parseGreeting(hello)
	if !parsed || !g.tls || !strings.HasPrefix(g.version, "11.8.9-MariaDB") {
		t.Fatalf("%+v", g)
	}
	leaf := must[*x509.Certificate](t)(x509.ParseCertificate(der))
	c := must[*tlsClient](t)(ReplicationTLS{Enabled: true, Verify: true}.client("10.0.0.21"))
	if err := c.verify(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}}); err != nil {
		t.Fatal(err)
	}
	if err := c.loggedIn(ok, g.scramble, "secret"); err != nil {
		t.Errorf("the server itself: %v", err)
	}
	if c.loggedIn(ok, g.scramble, "other") == nil {
		t.Error("a server that knows another password is accepted")
	}
	if c.loggedIn(ok, make([]byte, len(g.scramble)), "secret") == nil {
		t.Error("the answer to another login is accepted")
	}
	for request, granted := range map[string]bool{"\xfemysql_native_password\x00salt": true, "\xfesha256_password\x00salt": false, "\x01\x04": false} {
		if err := c.asked([]byte(request)); (err == nil) != granted {
			t.Errorf("the unproven server asks for %q: %v", request, err)
		}
	}
	c.leaf.Raw[len(der)-1]++
	if c.loggedIn(ok, g.scramble, "secret") == nil {
		t.Error("another certificate is accepted")
	}
}

func FuzzParseGreeting(f *testing.F) {
	hello, _, _ := capturedLogin(f)
	f.Add(hello)
	f.Add(hello[:30])
	f.Add([]byte("\x17\x00\x00\x00\xff\x10\x04Too many connections"))
	f.Fuzz(func(t *testing.T, p []byte) {
		if g, ok := parseGreeting(p); ok && (len(g.scramble) != 20 || strings.Contains(g.version, "\x00")) {
			t.Errorf("%+v", g)
		}
	})
}
