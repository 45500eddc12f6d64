package monitoring

import (
	"context"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/auth"
)

// writeCertificate replaces a file with a key and a self-signed certificate, which also serves as its own CA.
func writeCertificate(t *testing.T, file string, until time.Time) {
	must(t, testkit.Issue(t, testkit.CertificateConfig{Name: "site", NotBefore: until.AddDate(-2, 0, 0), NotAfter: until, RSA: true}).Write(file, file))
}

// shakeHands verifies a port by the file, and shows the file's certificate. With TLS 1.2, the client learns of a refusal at once.
func shakeHands(ctx context.Context, address, file string) error {
	roots, err := auth.ReadCA(file)
	if err != nil {
		return err
	}
	own, err := auth.ReadKeyPair(file, file)
	if err != nil {
		return err
	}
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}, MaxVersion: tls.VersionTLS12, NextProtos: []string{"h2"}}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return fmt.Errorf("%s: %w", address, err)
	}
	return conn.Close()
}

func TestDaemonsStartWithExpiredCertificatesAndTakeUpRenewals(t *testing.T) {
	t.Parallel()
	testkit.NeedMaria(t)
	ctx, f := t.Context(), fleet.ForTest(t, fleet.Options{Cost: fleet.Light})
	file, until := filepath.Join(f.Dir(), "site.pem"), time.Now().Add(-time.Hour)
	writeCertificate(t, file, until)
	flags := func(names string, more ...string) []string {
		for name := range strings.FieldsSeq(names) {
			more = append(more, "--"+name, file)
		}
		return more
	}
	ports, err := f.FreePorts(3)
	must(t, err)
	at := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }

	const keeperFiles, proxyFiles, agentFiles = "zabbix-tls-cert-file zabbix-tls-ca-file remote-write-ca-file", "zabbix-tls-cert-file zabbix-tls-ca-file tls-cert", "grpc-tls-cert grpc-tls-ca"
	keepers, err := f.StartKeepers(ctx, 1, flags(keeperFiles+" zabbix-tls-key-file", "--zabbix-listen", at(0), "--remote-write-url", "https://"+at(2), "--disk-timeout", "1m")...)
	must(t, err)
	proxy, err := f.StartProxy(ctx, fleet.ProxyConfig{Name: "p1", Cluster: "main", NotReady: true,
		Args: flags(proxyFiles, "--zabbix-listen", at(1), "--zabbix-from", "127.0.0.1", "--zabbix-tls-subject", "CN=site")})
	must(t, err)
	server, err := f.StartMaria(ctx, fleet.MariaConfig{Name: "db1"})
	must(t, err)
	own, replication := fleet.Account{User: "agent", Password: "agent-secret"}, fleet.Account{User: "replica", Password: "replica-secret"}
	must(t, f.InitAccounts(ctx, server, own, replication))
	agent, err := f.StartAgent(ctx, fleet.AgentConfig{Name: "a1", Maria: server, Account: own, Replication: replication,
		Args: flags(agentFiles+" grpc-tls-key", "--grpc", at(2))})
	must(t, err)

	reported := func(logged string) {
		t.Helper()
		for _, d := range []struct {
			*fleet.Proc
			url, settings string
		}{{keepers[0].Proc, keepers[0].URL("/metrics"), keeperFiles}, {proxy.Proc, proxy.URL("/metrics"), proxyFiles}, {agent.Proc, agent.URL("/metrics"), agentFiles}} {
			for setting := range strings.FieldsSeq(d.settings) {
				awaitMetric(t, d.url, fmt.Sprintf("zero_daemon_certificate_expiry_seconds{file=%q,setting=%q}", file, setting), until)
				if len(find("("+logged+".*setting="+setting+" )", read(t, d.LogPath()))) == 0 {
					t.Errorf("%s does not log %q for %s:\n%s", d.Name(), logged, setting, d.LogTail(20))
				}
			}
		}
		awaitMetric(t, proxy.URL("/metrics"), "zero_proxy_certificate_expiry_seconds", until) // of the certificate in use
	}
	reported("is not valid now")

	until = time.Now().AddDate(1, 0, 0)
	writeCertificate(t, file, until)
	reported("was renewed")
	for i := range ports {
		eventually(t, func(ctx context.Context) error { return shakeHands(ctx, at(i), file) })
	}
}

func awaitMetric(t *testing.T, url, series string, want time.Time) {
	t.Helper()
	line := fmt.Sprintln(series, float64(want.Unix()))
	eventually(t, func(ctx context.Context) error {
		_, metrics, err := fleet.Get(ctx, url)
		if err == nil && !strings.Contains(string(metrics), line) {
			err = fmt.Errorf("%s lacks %s", url, line)
		}
		return err
	})
}
