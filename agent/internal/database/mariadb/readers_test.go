package mariadb

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestImportAccount looks at a setup with nothing but what init grants for it, and changes nothing with it.
func TestImportAccount(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	p := initParams()
	p.ImportUser, p.ImportHost, p.ImportPassword = "zero_import", "127.0.0.%", "look"
	text := must[string](t)(InitSQL(p))
	for _, n := range []*node{a, b} {
		n.exec(t, text)
		t.Cleanup(func() { n.exec(t, "SET SESSION sql_log_bin=0; DROP USER zero_import@'127.0.0.%'") })
	}
	login := func(string) (core.Login, error) {
		return core.Login{User: "zero_import", Password: func() (string, error) { return "look", nil }}, nil
	}
	eventually(t, "b reads", func() bool {
		return a.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'") != "0"
	})
	top := must[core.Topology](t)(core.Discover(t.Context(), a.address(), core.DiscoverOptions{Login: login}, dialects))
	if !top.Primary.State.Reachable || top.Primary.ServerID != 1 {
		t.Errorf("the primary: %+v", top.Primary)
	}
	// All servers of this test have one address and a port each, which a connection does not show.
	if len(top.Replicas) != 1 || !slices.Equal(broken(top.Replicas[0].Findings), []string{core.RuleReportHost}) || top.Replicas[0].Address != "" {
		t.Errorf("replicas: %+v", top.Replicas)
	}
	top = must[core.Topology](t)(core.Discover(t.Context(), b.address(), core.DiscoverOptions{Login: login}, dialects))
	if top.Primary.State.Replication == nil {
		t.Error("it does not see a replica's replication")
	}
}
