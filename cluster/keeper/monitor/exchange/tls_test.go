package exchange

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/zabbix"
)

var testKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// issue returns a certificate. Without an issuer, the certificate is a self-signed authority.
func issue(t *testing.T, name string, issuer *x509.Certificate) tls.Certificate {
	key, err := testKey()
	must(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name, Organization: []string{"Site"}}, NotAfter: time.Now().Add(time.Hour),
		IsCA: issuer == nil, BasicConstraintsValid: true,
	}
	if issuer == nil {
		issuer = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), key)
	must(t, err)
	leaf, err := x509.ParseCertificate(der)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

func TestTLS(t *testing.T) {
	const subject = "CN=proxy,O=Site"
	ca, dir := issue(t, "ca", nil), t.TempDir()
	write := func(name, kind string, der []byte) string {
		must(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
		return filepath.Join(dir, name)
	}
	port := Port{
		CAFile:   write("ca", "CERTIFICATE", ca.Leaf.Raw),
		CertFile: write("cert", "CERTIFICATE", issue(t, "keeper", ca.Leaf).Leaf.Raw),
		KeyFile:  write("key", "RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(ca.PrivateKey.(*rsa.PrivateKey))),
	}
	for name, c := range map[string]struct {
		cert  tls.Certificate
		cause string
	}{
		"right":           {issue(t, "proxy", ca.Leaf), ""},
		"other subject":   {issue(t, "other", ca.Leaf), "another subject: CN=other,O=Site"},
		"other authority": {issue(t, "proxy", nil), "unknown authority"},
	} {
		peer := &tls.Config{
			Certificates: []tls.Certificate{c.cert}, ClientAuth: tls.RequireAnyClientCert, InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c.cert, nil },
		}
		t.Run("active, "+name, func(t *testing.T) {
			r := newRig(t, Config{Port: port})
			r.put(fsm.PutMonitor{Proxies: []fsm.MonitorProxy{{Name: "zero-proxy", Allow: loopback, Subject: subject}}})
			contains(t, r.ask(heartbeat), "connection is not allowed")
			raw := r.connect()
			conn := tls.Client(raw, peer)
			_, _ = conn.Write(zabbix.Encode(zabbix.Plain, []byte(heartbeat))) // the handshake may fail
			equal(t, string(receive(t, conn).Body) == "{"+success+"}", c.cause == "")
			receive(t, raw) // the server closes after it has recorded the cause
			contains(t, fmt.Sprint(r.Contacts()), c.cause)
		})
		t.Run("passive, "+name, func(t *testing.T) {
			p := newRig(t, Config{Port: port}).poll(tls.NewListener(listen(t), peer), fsm.MonitorProxy{Subject: subject})
			if c.cause == "" {
				contains(t, p.reply(p.expect(zabbix.ProxyData)), success)
				return
			}
			for range 2 {
				_, request := p.next()
				equal(t, request.Flags, 0)
			}
			contains(t, p.contact("zero-proxy").Error, c.cause)
		})
	}
}

func TestBadSettings(t *testing.T) {
	absent := filepath.Join(t.TempDir(), "absent")
	for want, cfg := range map[string]Config{
		"want host:port":         {Port: Port{Address: "10051"}},
		"address already in use": {Port: Port{Address: listen(t).Addr().String()}},
		"together":               {Port: Port{CertFile: absent, KeyFile: absent}},
		"no such file":           {Port: Port{CertFile: absent, KeyFile: absent, CAFile: absent}},
		"1 MiB to 1 GiB":         {MaxFrame: 64},
	} {
		cfg.Cluster = new(follower)
		_, err := New(cfg)
		contains(t, fmt.Sprint(err), want)
	}
}
