package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func discoverer(t *testing.T, found Topology, wantPassword string) Discover {
	return func(ctx context.Context, r DiscoverRequest) (*Topology, error) {
		if _, ok := ctx.Deadline(); !ok {
			t.Error("the discovery has no deadline")
		}
		if r.Primary != "10.0.1.1:3306" || r.User != "zero" || r.Password.Reveal() != wantPassword {
			t.Errorf("asked with %q %q", r.Primary, r.User)
		}
		copied := found
		return &copied, nil
	}
}

var replicating = Topology{
	Primary:  Server{Address: "10.0.1.1:3306", Version: "10.11.6-MariaDB", Reachable: true},
	Replicas: []Server{{Address: "10.0.1.2:3306", Version: "10.11.6-MariaDB\nevil: true", ReadOnly: true, Reachable: true}, {Address: "10.0.1.3:3306"}},
}

func importArgs(ref string, more ...string) []string {
	return append([]string{"group", "import", "--primary", "10.0.1.1:3306", "--user", "zero", "--password-ref", ref, "--group", "orders", "--cluster", "prod"}, more...)
}

// TestGroupImport: what is printed can be pushed.
func TestGroupImport(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "db.pw")
	if err := os.WriteFile(secret, []byte("hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ref := "${file:" + secret + "}"
	got := run{discover: discoverer(t, replicating, "hunter2")}.do(importArgs(ref)...)
	if got.code != 0 || got.err != "" || strings.Contains(got.out, "hunter2") {
		t.Fatalf("exit %d: %s%s", got.code, got.out, got.err)
	}
	parsed, err := conf.Parse([]byte(got.out), conf.Options{})
	if err != nil {
		t.Fatalf("%v\n%s", err, got.out)
	}
	group, ok := parsed.HostGroup("orders")
	if !ok || parsed.Name != "prod" || len(group.Write) != 2 || group.Write[0].Address != "10.0.1.1:3306" {
		t.Errorf("cluster %q, group %+v", parsed.Name, group)
	}
	if parsed.Edition != conf.NewestEdition || !group.Switch.AutoFailover || group.Switch.AutoClone || group.ServerAccounts {
		t.Errorf("want the newest defaults, except those that need a consent: defaults version %d, %+v", parsed.Edition, group)
	}
	golden(t, "import.yaml", strings.ReplaceAll(got.out, secret, "/etc/zero/db.pw"))
	own := run{discover: discoverer(t, replicating, "hunter2")}.do(importArgs(ref, "--probe-user", "prober", "--probe-password-ref", "${file:/etc/zero/probe.password}")...)
	if own.code != 0 || !strings.Contains(own.out, "user: \"prober\"\n  password: \"${file:/etc/zero/probe.password}\"\n") || strings.Contains(own.out, secret) {
		t.Errorf("with an account of its own, exit %d: %s%s", own.code, own.out, own.err)
	}
}

func TestGroupImportFindings(t *testing.T) {
	found := replicating
	found.Findings = []Finding{
		{Server: "10.0.1.2:3306", Rule: "using_gtid", Problem: true, Input: "No", Detail: "set MASTER_USE_GTID=slave_pos"},
		{Server: "10.0.1.1:3306", Rule: "semi_sync", Input: "off"},
	}
	r := run{discover: discoverer(t, found, "pw"), env: map[string]string{"DB_PW": "pw"}}
	got := r.do(importArgs("${env:DB_PW}")...)
	if got.code != ExitUnhealthy || !strings.Contains(got.out, "host_groups:") ||
		!strings.Contains(got.err, "10.0.1.2:3306: problem: using_gtid is No\n    set MASTER_USE_GTID") ||
		!strings.Contains(got.err, "10.0.1.1:3306: advice: semi_sync is off") {
		t.Errorf("exit %d: %s%s", got.code, got.out, got.err)
	}
	got = r.do(importArgs("${env:DB_PW}", "-o", "json")...)
	var answer struct {
		Config   string
		Topology Topology
		Error    jsonError
	}
	if err := json.Unmarshal([]byte(got.out), &answer); err != nil {
		t.Fatal(err)
	}
	if len(answer.Topology.Findings) != 2 || answer.Error.Exit != ExitUnhealthy || !strings.Contains(answer.Config, "host_groups:") || got.err != "" {
		t.Errorf("%+v\n%s", answer, got.err)
	}
}

// A primary whose replicas have stopped looks like a server alone.
func TestGroupImportWithoutReplicas(t *testing.T) {
	found := Topology{Primary: replicating.Primary}
	r := run{discover: discoverer(t, found, "pw"), env: map[string]string{"DB_PW": "pw"}}
	if got := r.do(importArgs("${env:DB_PW}")...); got.code != ExitOK || !strings.Contains(got.err, "advice: replicas is none") {
		t.Errorf("exit %d: %s", got.code, got.err)
	}
}

func TestGroupImportFails(t *testing.T) {
	nobody := func(context.Context, DiscoverRequest) (*Topology, error) {
		return nil, exit.Failedf(api.MySQLUnreachable, "look at it: %w", errors.New("connection refused"))
	}
	for _, test := range []struct {
		name string
		args []string
		exit int
		say  string
	}{
		{"literal password", importArgs("hunter2"), ExitBadInput, "${file:/path} or ${env:NAME}"},
		{"no such variable", importArgs("${env:NO_SUCH}"), ExitBadInput, "NO_SUCH"},
		{"no address", []string{"group", "import", "--primary", "db1"}, ExitBadInput, "--primary"},
		{"no primary", []string{"group", "import"}, ExitUsage, "--primary is missing"},
		{"unreachable", []string{"group", "import", "--primary", "10.0.1.1:3306"}, ExitFailed, "connection refused"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := run{discover: nobody}.do(test.args...)
			if got.code != test.exit || !strings.Contains(got.err, test.say) || strings.Contains(got.err, "hunter2") {
				t.Errorf("exit %d, want %d with %q: %s", got.code, test.exit, test.say, got.err)
			}
		})
	}
}

// TestGroupImportTLS: the configuration stays valid, names the agents' settings, and weak replicas get advice.
func TestGroupImportTLS(t *testing.T) {
	found := Topology{Primary: replicating.Primary, Replicas: []Server{
		{Address: "10.0.1.2:3306", Reachable: true, ReplicationTLS: &api.ReplicationTLS{Enabled: true, Verify: true, CA: "/ca.pem\nevil: true"}},
		{Address: "10.0.1.3:3306", Reachable: true, ReplicationTLS: &api.ReplicationTLS{Enabled: true}},
		{Address: "10.0.1.4:3306", Reachable: true},
	}}
	var login api.ReplicationTLS
	r := run{env: map[string]string{"DB_PW": "pw"}, discover: func(_ context.Context, asked DiscoverRequest) (*Topology, error) {
		login = asked.TLS
		return &found, nil
	}}
	got := r.do(importArgs("${env:DB_PW}", "--tls-ca", "/ca.pem")...)
	if got.code != 0 || login != (api.ReplicationTLS{Enabled: true, CA: "/ca.pem"}) {
		t.Fatalf("exit %d, login %+v: %s", got.code, login, got.err)
	}
	for _, want := range []string{
		"# For 10.0.1.2:3306:\n#   replication-tls: true\n#   replication-tls-ca: \"/ca.pem\\nevil: true\"\n#   replication-tls-verify: true\n",
		"10.0.1.3:3306: advice: replication_tls is on, without verification", "10.0.1.4:3306: advice: replication_tls is off",
	} {
		if !strings.Contains(got.out+got.err, want) {
			t.Errorf("%q is missing in:\n%s%s", want, got.out, got.err)
		}
	}
}
