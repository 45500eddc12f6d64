package exchange

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/zabbix"
)

func TestTLS(t *testing.T) {
	const subject = "CN=proxy,O=Site"
	// The certificates must be valid in a bubble, whose clock begins in the year 2000.
	issue := func(name string, issuer *testkit.Certificate) *testkit.Certificate {
		return testkit.Issue(t, testkit.CertificateConfig{Name: name, Organization: "Site", Issuer: issuer, RSA: true, NotBefore: time.Unix(0, 0)})
	}
	ca, dir := issue("ca", nil), t.TempDir()
	port := Port{CAFile: filepath.Join(dir, "ca"), CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key")}
	must(t, os.WriteFile(port.CAFile, ca.CertPEM, 0o600))
	must(t, issue("keeper", ca).Write(port.CertFile, port.KeyFile))
	for name, c := range map[string]struct {
		cert  tls.Certificate
		cause string
	}{
		"right":           {issue("proxy", ca).Certificate, ""},
		"other subject":   {issue("other", ca).Certificate, "another subject: CN=other,O=Site"},
		"other authority": {issue("proxy", nil).Certificate, "unknown authority"},
	} {
		peer := &tls.Config{
			Certificates: []tls.Certificate{c.cert}, ClientAuth: tls.RequireAnyClientCert, InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c.cert, nil },
		}
		t.Run("active, "+name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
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
		})
		t.Run("passive, "+name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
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
		})
	}
}

func TestBadSettings(t *testing.T) {
	simnet.RealTime(t, "a port that the server binds itself")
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
