package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// TestReplicationOverTLS gives TLS to the replicas' agents only. The first primary has no flag and never had a source.
func TestReplicationOverTLS(t *testing.T) {
	t.Parallel()
	ctx := limit(t, 2*time.Minute)
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	succeeds(t, testkit.Issue(t, testkit.CertificateConfig{}).Write(cert, key))
	f := newFleetWith(t, fleet.Options{Legacy: "replication begins without TLS"})
	set, err := stage.Set(ctx, f, stage.Config{Proxies: 1, ServerArgs: []string{"--ssl-cert=" + cert, "--ssl-key=" + key}, Switch: []string{"auto_failover: true"}})
	succeeds(t, err)
	s := &scene{set}
	verified := func(t *testing.T, ctx context.Context, i int) {
		t.Helper()
		eventually(t, ctx, rejoined, s.Servers[i].Name()+" verifies its source", func(ctx context.Context) error {
			row, err := s.Servers[i].Row(ctx, "SHOW SLAVE STATUS")
			got := fmt.Sprintln(row["Slave_IO_Running"], row["Master_SSL_Allowed"], row["Master_SSL_Verify_Server_Cert"], row["Master_SSL_CA_File"])
			if err == nil && got != fmt.Sprintln("Yes Yes Yes", cert) {
				err = fmt.Errorf("running, TLS, verification and CA are %s", got)
			}
			return err
		})
	}
	restart := func(t *testing.T, ctx context.Context, i int, flags ...string) {
		t.Helper()
		if err := s.Agents[i].Restart(ctx, flags...); err != nil {
			t.Fatal(err)
		}
	}
	s.play(t, ctx, []act{
		{"flags", func(t *testing.T, ctx context.Context) {
			restart(t, ctx, 1, "--replication-tls-ca", key, "--replication-tls-verify")
			s.complains(t, ctx, "TLS to "+s.Servers[0].Addr(), "there is no certificate in it")
			s.follows(t, ctx, 1) // still, and in clear text
			for _, i := range []int{1, 2} {
				restart(t, ctx, i, "--replication-tls-ca", cert, "--replication-tls-verify")
				verified(t, ctx, i)
				restart(t, ctx, i)
			}
		}},
		{"import", func(t *testing.T, ctx context.Context) {
			secret, err := s.Fleet.Secret("import", s.Password())
			if err != nil {
				t.Fatal(err)
			}
			args := []string{"group", "import", "--primary", s.Servers[0].Addr(), "--user", "zero_agent", "--password-ref", secret, "--tls-verify"}
			has(t, "group import", s.ctl(t, ctx, exitOK, append(args, "--tls-ca", cert)...).Stdout, "replication-tls-ca: \""+cert, "replication-tls-verify: true")
			proves, err := s.Servers[0].Value(ctx, "SELECT 0 /*M!110400 +1 */")
			succeeds(t, err)
			if proves == "1" { // from 11.4 on, the password proves a certificate unless an authority is named
				other := filepath.Join(dir, "other.pem")
				succeeds(t, testkit.Issue(t, testkit.CertificateConfig{}).Write(other, other+".key"))
				args = append(args, "--tls-ca", other)
			}
			has(t, "group import without the authority", refusal(t, ctx, s.Fleet, exitFailed, int(api.MySQLUnreachable), args...), "TLS to")
		}},
		{"switch", func(t *testing.T, ctx context.Context) {
			for _, server := range s.Servers {
				if err := server.Exec(ctx, "SET STATEMENT sql_log_bin=0 FOR ALTER USER zero_repl REQUIRE SSL"); err != nil {
					t.Fatal(err)
				}
			}
			s.switchTo(t, ctx, 1)
			verified(t, ctx, 0)
			verified(t, ctx, 2)
		}},
		{"stop", func(t *testing.T, ctx context.Context) {
			t.Run("unsupported", func(t *testing.T) { s.unsupportedPrimary(t, ctx) })
		}},
	})
}

// unsupportedPrimary replaces the primary by a writable server that names a version of MySQL. Its agent remembers the role.
func (s *scene) unsupportedPrimary(t *testing.T, ctx context.Context) {
	i := s.group(t, ctx).Writable
	server := s.Servers[i]
	if err := s.Agents[i].Stop(ctx); err != nil {
		t.Fatal(err)
	}
	for _, p := range s.Proxies { // their failed probes would prove a real death
		if err := p.Stop(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if err := server.Restart(ctx, "--version=8.4.2", "--read-only=0"); err != nil {
		t.Fatal(err)
	}
	if err := s.Agents[i].Launch(); err != nil { // it never becomes ready
		t.Fatal(err)
	}
	if said := s.complains(t, ctx, "it is mysql 8.4.2, and its host group has the flavor mariadb"); strings.Contains(said, "dead") {
		t.Errorf("status calls it dead:\n%s", said)
	}
	refused := run(t, ctx, s.Fleet, "zeroctl", "--keepers", s.Fleet.KeeperAddrs(), "switch", "start", "--group", stage.Group, "--failover", "--dry-run", "--all")
	has(t, "a failover", refused.Stdout+refused.Stderr, "is an unsupported server")
	s.readOnly(t, ctx, i, "0")
}
