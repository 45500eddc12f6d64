package ctl

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// consoleIdentity writes an identity file of a new fleet.
func consoleIdentity(t *testing.T, role, name string) string {
	t.Helper()
	authority, err := trust.NewAuthority("f1")
	if err != nil {
		t.Fatal(err)
	}
	holder, path := trust.New(), filepath.Join(t.TempDir(), "identity.pem")
	if err := holder.Certify(authority, api.Identity{Fleet: "f1", Role: role, Name: name}, api.TrustClosed); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, holder.File(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestConsoleRefusesToStart covers what would open the fleet to strangers, or hide who acted.
func TestConsoleRefusesToStart(t *testing.T) {
	const secret = "a-token-that-is-long-enough"
	logins := func(yaml string) string { return "--logins " + writeFile(t, yaml) }
	const anna = "- name: anna\n  role: operator\n  token: ${env:LONG}\n"
	closed := " --identity " + consoleIdentity(t, api.RoleViewer, "console")
	for args, want := range map[string]string{
		"--listen 192.0.2.1:7400":                                  "only on loopback",
		"--listen :7400":                                           "only on loopback",
		"--listen 192.0.2.1:7400 --login":                          "https address",
		"--listen 192.0.2.1:7400 --login --url http://ops.example": "https address",
		"--listen :7400 --url http://localhost:7400":               "only on loopback",
		"--listen 7400":                                            "want host:port",
		"--url ops.example/zero":                                   "want an address",
		"--url https://ops.example/a/../b":                         "want an address",
		"--login --logins x":                                       "not both",
		"--tls-cert x":                                             "go together",
		logins("[]"):                                               "names nobody",
		logins(anna + "  password: " + secret):                     "unknown field",
		logins(anna + anna):                                        "same name or the same token",
		logins(strings.Replace(anna, "operator", "admin", 1)):      "operator or viewer",
		logins(strings.Replace(anna, "LONG", "SHORT", 1)):          "at least 24",
		logins(strings.Replace(anna, "${env:LONG}", secret, 1)):    "token: ",
		logins(anna) + closed:                                      "an operator needs an identity",
		logins(anna+"  identity: "+consoleIdentity(t, api.RoleOperator, "ben")) + closed: "not of operator anna",
	} {
		var out bytes.Buffer
		env := func(name string) (string, bool) {
			value, ok := map[string]string{"LONG": secret, "SHORT": "short"}[name]
			return value, ok
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // a console that starts by mistake ends at once
		code := Main(ctx, strings.Fields("console --listen 127.0.0.1:0 "+args), Streams{Out: &out, Err: &out, LookupEnv: env}, Dependencies{Now: time.Now})
		if code != ExitUsage && code != ExitBadInput || !strings.Contains(out.String(), want) || strings.Contains(out.String(), secret) {
			t.Errorf("%s: exit code %d, want %q without the token in: %s", args, code, want, &out)
		}
	}
}
