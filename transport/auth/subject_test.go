package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestSpellingsOfASubject(t *testing.T) {
	name := pkix.RDNSequence{
		{{Type: []int{0, 9, 2342, 19200300, 100, 1, 25}, Value: "org"}},
		{{Type: []int{2, 5, 4, 3}, Value: "dc1"}, {Type: []int{2, 5, 4, 11}, Value: "ops"}},
		{{Type: []int{2, 5, 4, 10}, Value: "Example, Inc."}},
		{{Type: []int{1, 2, 840, 113549, 1, 9, 1}, Value: "a+b@example.org"}},
	}
	raw, err := asn1.Marshal(name)
	must(t, err)
	cert := &x509.Certificate{RawSubject: raw}
	const openSSL = `emailAddress=a\+b@example.org,O=Example\, Inc.,OU=ops+CN=dc1,DC=org`
	for _, subject := range []string{openSSL, strings.Replace(openSSL, "+CN", ",CN", 1), name.String()} {
		must(t, CheckSubject(cert, subject))
	}
	for _, subject := range []string{"", "CN=dc1", strings.ToLower(openSSL), strings.TrimSuffix(openSSL, ",DC=org"), strings.Replace(openSSL, `\,`, ",", 1)} {
		if err := CheckSubject(cert, subject); err == nil || !strings.HasSuffix(err.Error(), openSSL) {
			t.Errorf("%q: %v", subject, err)
		}
	}
}

func TestPeersAreVerifiedByTheLatestCA(t *testing.T) {
	peer := func(untilHour int, usage x509.ExtKeyUsage) ([]*x509.Certificate, []byte) {
		cert := testkit.Issue(t, testkit.CertificateConfig{Name: "dc1", NotBefore: hour(-2), NotAfter: hour(untilHour), Usage: []x509.ExtKeyUsage{usage}})
		return []*x509.Certificate{cert.Leaf}, cert.PEM()
	}
	expired, expiredCA := peer(-1, x509.ExtKeyUsageServerAuth)
	renewed, renewedCA := peer(1, x509.ExtKeyUsageClientAuth)
	file := filepath.Join(t.TempDir(), "ca.pem")
	replace(t, file, expiredCA)
	var log strings.Builder
	a, err := LoadCA(file, hclog.New(&hclog.LoggerOptions{Output: &log}))
	must(t, err)
	check := func(chain []*x509.Certificate, subject, cause string) {
		t.Helper()
		a.looked = time.Time{} // a second has passed
		if err := a.VerifySubject(chain, subject); (err == nil) != (cause == "") || err != nil && !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want %q", err, cause)
		}
	}
	check(nil, "CN=dc1", "no certificate")
	check(expired, "CN=dc1", "expired")
	check(renewed, "CN=dc1", "unknown authority")
	replace(t, file, renewedCA)
	check(renewed, "CN=dc1", "")
	replace(t, file, renewedCA[:100])
	check(renewed, "CN=dc1", "")
	check(renewed, "CN=dc2", "another subject: CN=dc1")
	if strings.Count(log.String(), "the former one stays") != 1 {
		t.Errorf("half a file was not told once:\n%s", &log)
	}
}
