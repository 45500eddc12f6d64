package resolve

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

var dns = testkit.InstallDNS()

// serve answers on 127.0.0.1 with a certificate for host.
func serve(t *testing.T, host string) (port string, trust *tls.Config) {
	cert := testkit.Issue(t, testkit.CertificateConfig{Name: "peer", Hosts: []string{host}})
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{Certificates: cert.Chain()}
	server.StartTLS()
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "https://127.0.0.1"), &tls.Config{RootCAs: cert.Pool()}
}

func TestDialTLSWhileDNSFails(t *testing.T) {
	name := dns.Name("127.0.0.1")
	defer name.Delete()
	port, trust := serve(t, name.Host)
	strangers, alsoTrusted := serve(t, "stranger.invalid")
	for i, change := range []func(){func() {}, name.Refuse, name.Delete, name.Hang} {
		change()
		conn, err := Dialer{}.DialTLS(t.Context(), "tcp", name.Host+port, trust)
		if err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
		conn.Close()
		_, err = Dialer{}.DialTLS(t.Context(), "tcp", name.Host+strangers, alsoTrusted)
		if _, refused := errors.AsType[*tls.CertificateVerificationError](err); !refused {
			t.Fatalf("step %d, a stranger: %v", i, err)
		}
	}
	_, err := Dialer{Proves: true}.DialContext(t.Context(), "tcp", "never.invalid"+port)
	if _, unresolved := errors.AsType[*net.DNSError](err); !unresolved {
		t.Fatalf("a name that never resolved: %v", err)
	}
}

func TestDialGetsPastSilentAndRefusingAddresses(t *testing.T) {
	name := dns.Name("127.0.0.2", "127.0.0.3", "127.0.0.1")
	port, _ := serve(t, name.Host)
	d := Dialer{Net: net.Dialer{ControlContext: func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		switch address {
		case "127.0.0.2" + port:
			<-ctx.Done()
		case "127.0.0.1" + port:
			return nil
		}
		return syscall.ECONNREFUSED
	}}}
	for _, fails := range []bool{false, true} {
		conn, route, err := d.Dial(t.Context(), "tcp", name.Host+port)
		if err != nil || route.Address != "127.0.0.1"+port || (route.Failure != nil) != fails {
			t.Fatalf("%+v, %v", route, err)
		}
		conn.Close()
		name.Refuse()
	}
}
