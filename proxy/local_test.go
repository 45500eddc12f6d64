package proxy

import (
	"slices"
	"testing"
)

func TestLocalProxyServesOnlyItsAccounts(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Accounts = func() string { return "app,owned" } })
	ok(t, r.push("1.0.0", docAB))
	// The other user's password is unreadable, for which any other proxy would refuse the version.
	ok(t, r.push("2.0.0", "edition: 3\n"+docAB+`users:
  - name: app
    host_group: orders
    password: secret
  - name: billing
    host_group: orders
    password: ${file:/nonexistent/billing}
`))
	for name, want := range map[string]bool{"app": true, "owned": true, "billing": false, "other": false} {
		_, listed := r.LookupUser(name)
		if served := listed || len(r.OwnedUsers(name)) > 0; served != want {
			t.Errorf("%s is served: %v", name, served)
		}
	}
	if r.stopRule().Active {
		t.Error("it would take itself out of service")
	}
	if troubles := r.Troubles(); !slices.Contains(troubles, "writes to orders are held") {
		t.Errorf("without a lease its troubles are %q", troubles)
	}
}
