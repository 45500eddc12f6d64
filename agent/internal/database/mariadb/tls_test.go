package mariadb

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// writeCertificate writes cert.pem and key.pem for 127.0.0.1. The certificate is its own authority.
func writeCertificate(dir string) error {
	cert, err := testkit.NewCertificate(testkit.CertificateConfig{})
	if err != nil {
		return err
	}
	return cert.Write(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
}

func TestReplicationTLS(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	a.exec(t, "SET SESSION sql_log_bin=0; ALTER USER '"+replUser+"'@localhost REQUIRE SSL")
	t.Cleanup(func() { a.exec(t, "SET SESSION sql_log_bin=0; ALTER USER '"+replUser+"'@localhost REQUIRE NONE") })
	b.exec(t, "STOP SLAVE")
	if _, err := b.server(t).Follow(t.Context(), a.source()); !errors.Is(err, core.ErrReplicationLogin) {
		t.Errorf("without TLS: %v", err)
	}
	secured := func(c *core.Config) {
		c.ReplicationTLS = core.ReplicationTLS{Enabled: true, CA: filepath.Join(certificates, "cert.pem"), Verify: true}
	}
	s := b.server(t, secured)
	f := must[core.Following](t)(s.Follow(t.Context(), a.source()))
	if !f.Replication.TLS {
		t.Errorf("%+v", f.Replication)
	}
	if f = must[core.Following](t)(s.Follow(t.Context(), a.source())); !f.Already {
		t.Errorf("again: %+v", f)
	}
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b)
	// And the other way round, after a switch.
	a.exec(t, "SET GLOBAL read_only=1")
	promote(t, s)
	must[core.Following](t)(a.server(t, secured).Follow(t.Context(), b.source()))
	a.exec(t, "SET GLOBAL read_only=1")
}

func TestAgentTLS(t *testing.T) {
	t.Parallel()
	a, _, _ := servers(t)
	pool := x509.NewCertPool()
	cert, err := os.ReadFile(filepath.Join(certificates, "cert.pem"))
	if err != nil || !pool.AppendCertsFromPEM(cert) {
		t.Fatal("no certificate", err)
	}
	s := a.server(t, func(c *core.Config) {
		c.Socket, c.TLS = "", &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"}
	})
	if err := s.Ping(t.Context()); err != nil {
		t.Error(err)
	}
	s = a.server(t, func(c *core.Config) {
		c.Socket, c.TLS = "", &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
	})
	if err := s.Ping(t.Context()); !errors.Is(err, core.ErrUnreachable) {
		t.Errorf("a foreign authority: %v", err)
	}
}

// fullTLS are settings that use every file of the test's servers.
func fullTLS() core.ReplicationTLS {
	cert := filepath.Join(certificates, "cert.pem")
	return core.ReplicationTLS{Enabled: true, Verify: true, CA: cert, Cert: cert, Key: filepath.Join(certificates, "key.pem"), Cipher: "HIGH"}
}

// encrypt gives a replica TLS by hand.
func (n *node) encrypt(t *testing.T, with core.ReplicationTLS) {
	t.Helper()
	n.exec(t, "STOP SLAVE; CHANGE MASTER TO "+strings.Join(core.TLSOptions(with, "MASTER", new(core.Literals).Quote), ", ")+"; START SLAVE")
	t.Cleanup(func() { n.dropTLS(t) })
}

// dropTLS removes the settings that RESET SLAVE ALL keeps until a restart.
func (n *node) dropTLS(t *testing.T) {
	t.Helper()
	n.exec(t, "STOP SLAVE; CHANGE MASTER TO MASTER_HOST='none', "+strings.Join(core.TLSOptions(core.ReplicationTLS{}, "MASTER", new(core.Literals).Quote), ", ")+"; RESET SLAVE ALL")
}

// demand sets the REQUIRE clause of the replication account for the rest of the test.
func demand(t *testing.T, clause string, on ...*node) {
	t.Helper()
	const alter = "SET STATEMENT sql_log_bin=0 FOR ALTER USER '" + replUser + "'@localhost REQUIRE "
	for _, n := range on {
		n.exec(t, alter+clause)
		t.Cleanup(func() { n.exec(t, alter+"NONE") })
	}
}

// startedWith restarts a server with further options.
func (n *node) startedWith(t *testing.T, options ...string) {
	t.Helper()
	n.kill()
	restart(t, n, options...)
}

// TestTLSIsKept takes a group through two switches without any configured TLS. The account admits nobody without a
// certificate, so every login of the agent has to use the settings too.
func TestTLSIsKept(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	want := fullTLS()
	b.encrypt(t, want)
	c.encrypt(t, want)
	t.Cleanup(func() { a.dropTLS(t) })
	demand(t, "X509", a, b, c)
	agentOf := func(n *node, dir string) *Server {
		return n.server(t, func(cfg *core.Config) { cfg.TLSMemory = filepath.Join(dir, "tls.json") })
	}
	follows := func(who string, s *Server, source *node) {
		t.Helper()
		must[string](t)(s.Reach(t.Context(), source.source()))
		must[string](t)(s.SourceState(t.Context(), source.source()))
		if got := must[core.Following](t)(s.Follow(t.Context(), source.source())).Replication.TLSSettings; got != want {
			t.Errorf("%s replicates with %+v, want %+v", who, got, want)
		}
	}
	dirA, dirB := t.TempDir(), t.TempDir()
	sb := agentOf(b, dirB)
	if f := must[core.Following](t)(sb.Follow(t.Context(), a.source())); f.Replication.TLSSettings != want {
		t.Fatalf("the same source: %+v", f.Replication.TLSSettings)
	}

	// The first primary hears of another host's files, and its agent restarts.
	sa, theirs := agentOf(a, dirA), *sb.OwnTLS()
	theirs.CA, theirs.Cert, theirs.Key = "/elsewhere/ca.pem", "/elsewhere/b.pem", "/elsewhere/b.key"
	sa.SetGroupTLS(theirs)
	must[core.State](t)(sa.State(t.Context()))
	a.exec(t, "SET GLOBAL read_only=1")
	promote(t, sb)
	follows("a repointed replica", c.server(t), b)
	sa = agentOf(a, dirA)
	follows("the first primary", sa, b)

	// The promoted server forgets its settings, as after a restart or a clone, and so does its agent's process.
	b.dropTLS(t)
	b.exec(t, "SET GLOBAL read_only=1")
	promote(t, sa)
	sb = agentOf(b, dirB)
	sb.SetGroupTLS(api.ReplicationTLS{Enabled: true})
	follows("a promoted replica", sb, a)
}

// TestTLSMemoryDamaged: an unreadable memory is not taken for clear text.
func TestTLSMemoryDamaged(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	path := filepath.Join(t.TempDir(), "tls.json")
	if err := os.WriteFile(path, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	damaged := func(cfg *core.Config) { cfg.TLSMemory = path }
	if _, err := a.server(t, damaged).Reach(t.Context(), b.source()); !errors.Is(err, durable.ErrDamaged) {
		t.Errorf("a server without a source: %v", err)
	}
	must[string](t)(b.server(t, damaged).Reach(t.Context(), a.source())) // a replica shows its settings, which mends the file
	must[string](t)(a.server(t, damaged).Reach(t.Context(), b.source()))
}

// provesCertificate reports whether the server needs no authority, because it proves its certificate with the account's password.
func (n *node) provesCertificate(t *testing.T) bool {
	t.Helper()
	return must[core.Version](t)(core.ParseVersion(n.value(t, "SELECT @@version"))).AtLeast(11, 4)
}

// TestTLSFaults: the agent's login and replication fail alike, and neither blames the password.
func TestTLSFaults(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	foreign := t.TempDir()
	if err := writeCertificate(foreign); err != nil {
		t.Fatal(err)
	}
	ca, full := fullTLS().CA, fullTLS()
	stranger := core.ReplicationTLS{Enabled: true, Cert: filepath.Join(foreign, "cert.pem"), Key: filepath.Join(foreign, "key.pem")}
	for _, c := range []struct {
		name, require, host string
		tls                 core.ReplicationTLS
		want                string
	}{
		{"clear text", "SSL", "127.0.0.1", core.ReplicationTLS{}, "demands TLS"},
		{"no certificate", "X509", "127.0.0.1", core.ReplicationTLS{Enabled: true}, "needs a client certificate"},
		{"another subject", "SUBJECT '/CN=other'", "127.0.0.1", full, "does not meet the REQUIRE clause"},
		{"a foreign authority", "NONE", "127.0.0.1", core.ReplicationTLS{Enabled: true, CA: stranger.Cert}, "unknown authority"},
		{"no authority", "NONE", "127.0.0.1", core.ReplicationTLS{Enabled: true, Verify: true}, "name the authority"},
		{"another host", "NONE", "localhost", core.ReplicationTLS{Enabled: true, CA: ca, Verify: true}, "match localhost"},
		{"a missing file", "NONE", "127.0.0.1", core.ReplicationTLS{Enabled: true, CA: ca + ".gone"}, "no such file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			demand(t, c.require, a, b)
			b.dropTLS(t)
			b.follow(t, a)
			b.exec(t, "STOP SLAVE")
			t.Cleanup(func() { b.dropTLS(t) })
			s, source := b.server(t, func(cfg *core.Config) { cfg.ReplicationTLS = c.tls }), core.Source{Host: c.host, Port: uint16(a.port)}
			_, reach := s.Reach(t.Context(), source)
			_, follow := s.Follow(t.Context(), source)
			for what, err := range map[string]error{"Reach": reach, "Follow": follow} {
				text := fmt.Sprint(err)
				if c.name == "no authority" && a.provesCertificate(t) {
					succeed(t, err)
				} else if !errors.Is(err, core.ErrTLS) || errors.Is(err, core.ErrLogin) || !strings.Contains(text, c.want) || strings.Contains(text, "password:") {
					t.Errorf("%s: %v, want %q", what, err, c.want)
				}
			}
		})
	}
	demand(t, "X509", a, b)
	// The replica itself sees only a lost connection here.
	if _, err := b.server(t, func(cfg *core.Config) { cfg.ReplicationTLS = stranger }).Reach(t.Context(), a.source()); !errors.Is(err, core.ErrTLS) {
		t.Errorf("a foreign certificate: %v", err)
	}
	wrong := b.server(t, func(cfg *core.Config) {
		cfg.ReplicationTLS, cfg.ReplicationPassword = full, func() (string, error) { return "wrong", nil }
	})
	if _, err := wrong.Reach(t.Context(), a.source()); !errors.Is(err, core.ErrLogin) || errors.Is(err, core.ErrTLS) {
		t.Errorf("a wrong password: %v", err)
	}
}

// TestSourceWithoutTLS: MariaDB itself would go on in clear text, and still show Master_SSL_Allowed.
func TestSourceWithoutTLS(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	b.encrypt(t, core.ReplicationTLS{Enabled: true})
	c.startedWith(t, "--skip-ssl")
	s := b.server(t)
	if _, err := s.Follow(t.Context(), c.source()); !errors.Is(err, core.ErrTLS) || !strings.Contains(err.Error(), "offers no TLS") {
		t.Errorf("Follow: %v", err)
	}
	if r := must[core.State](t)(s.State(t.Context())).Replication; r.Source() != a.address() {
		t.Errorf("the source is %s", r.Source())
	}
}
