package rpc

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// changes checks the code of every call that changes the server. Health answers in any case.
func (r *rig) changes(want codes.Code) {
	r.Helper()
	for _, method := range []string{callClone, callBackup, callFlush, callCancel} {
		r.call(want, method, "")
		if work := r.noted(); (work != nil) != (want == codes.OK) {
			r.Errorf("%s with %v started %v", method, want, work)
		}
	}
	r.call(codes.OK, callCheck, "")
}

func TestWithoutCredentials(t *testing.T) {
	r := start(t, Access{})
	r.changes(codes.Unauthenticated)
	r.call(codes.OK, callStatus, "")
	for address, good := range map[string]bool{"localhost:1": true, "[::1]:1": true, ":1": false, "0.0.0.0:1": false, "db1:1": false, "127.0.0.1": false} {
		if err := (Access{Address: address}).Validate(); (err == nil) != good {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	r := start(t, Access{Token: func() (string, error) { text, err := os.ReadFile(file); return string(text), err }})
	for _, c := range []struct {
		stored, sent string
		want         codes.Code
	}{{"one", "", codes.Unauthenticated}, {"one", "on", codes.Unauthenticated}, {"one", "one", codes.OK}, {"two", "one", codes.Unauthenticated}, {"", "one", codes.Unavailable}} {
		ok(t, os.WriteFile(file, []byte(c.stored), 0o600))
		r.token = c.sent
		r.changes(c.want)
		r.call(c.want, callStatus, "")
	}
}

// issue writes a self-signed certificate and its key into one file.
func issue(t *testing.T, file string, usage x509.ExtKeyUsage) []tls.Certificate {
	cert := testkit.Issue(t, testkit.CertificateConfig{Usage: []x509.ExtKeyUsage{usage}})
	ok(t, cert.Write(file, file))
	return cert.Chain()
}

func TestCertificates(t *testing.T) {
	own, ca := filepath.Join(t.TempDir(), "own"), filepath.Join(t.TempDir(), "ca")
	renew := func() *tls.Config {
		roots := x509.NewCertPool()
		roots.AddCert(issue(t, own, x509.ExtKeyUsageServerAuth)[0].Leaf)
		return &tls.Config{RootCAs: roots}
	}
	trusting, client := renew(), issue(t, ca, x509.ExtKeyUsageClientAuth)
	r := start(t, Access{Cert: own, Key: own, CA: ca})
	r.tls = trusting
	r.changes(codes.Unauthenticated)
	r.tls.Certificates = client
	r.changes(codes.OK)
	ofServer := issue(t, ca, x509.ExtKeyUsageServerAuth) // replaces the CA
	r.changes(codes.Unauthenticated)
	r.tls.Certificates = ofServer
	r.changes(codes.Unauthenticated)

	r.tls = renew()
	for until := time.Now().Add(time.Minute); ; <-time.After(100 * time.Millisecond) {
		resp, err := r.send(callCheck, "")
		if err == nil {
			ok(t, resp.Body.Close())
			return
		}
		if time.Now().After(until) {
			t.Fatalf("the port does not show its new certificate: %v", err)
		}
	}
}
