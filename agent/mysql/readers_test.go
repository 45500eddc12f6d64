package mysql

import (
	"slices"
	"testing"
)

func TestReadersOf(t *testing.T) {
	found, dumps := readersOf([]client{
		{command: "Query", host: "10.0.0.31:4000"},
		{command: "Binlog Dump", host: "10.0.0.22:41000"},
		{command: "Binlog Dump", host: "db3:41002"},
		{command: "Binlog Dump", host: "10.0.0.22:41004"}, // it reconnects
		{command: "Binlog Dump", host: "localhost"},       // by the socket
	}, "10.0.0.21:3307")
	var addresses []string
	for _, m := range found {
		addresses = append(addresses, m.Address)
		if !m.guessed {
			t.Errorf("%s counts as told", m.Address)
		}
	}
	if want := []string{"10.0.0.22:3307", "db3:3307", ""}; !slices.Equal(addresses, want) || len(dumps) != 4 {
		t.Errorf("found %q of %q, want %q", addresses, dumps, want)
	}
}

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
	login := func(string) (Login, error) {
		return Login{User: "zero_import", Password: func() (string, error) { return "look", nil }}, nil
	}
	eventually(t, "b reads", func() bool {
		return a.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'") != "0"
	})
	top := must[Topology](t)(Discover(t.Context(), a.address(), DiscoverOptions{Login: login}))
	if !top.Primary.State.Reachable || top.Primary.ServerID != 1 {
		t.Errorf("the primary: %+v", top.Primary)
	}
	// All servers of this test have one address and a port each, which a connection does not show.
	if len(top.Replicas) != 1 || !slices.Equal(broken(top.Replicas[0].Findings), []string{RuleReportHost}) || top.Replicas[0].Address != "" {
		t.Errorf("replicas: %+v", top.Replicas)
	}
	top = must[Topology](t)(Discover(t.Context(), b.address(), DiscoverOptions{Login: login}))
	if top.Primary.State.Replication == nil {
		t.Error("it does not see a replica's replication")
	}
}
