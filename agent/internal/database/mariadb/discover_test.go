package mariadb

import (
	"errors"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func loginAgent(string) (core.Login, error) {
	return core.Login{User: agentUser, Password: func() (string, error) { return agentPassword, nil }}, nil
}

func TestDiscover(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b, c)
	top := must[core.Topology](t)(core.Discover(t.Context(), a.address(), core.DiscoverOptions{Login: loginAgent, SemiSync: true}, dialects))
	if !top.Primary.OK() || top.Primary.ServerID != 1 || top.Primary.Address != a.address() {
		t.Errorf("primary %+v", top.Primary)
	}
	want := []string{b.address(), c.address()}
	slices.Sort(want)
	var got []string
	for _, m := range top.Replicas {
		got = append(got, m.Address)
		if !m.OK() || !m.State.Reachable {
			t.Errorf("replica %+v", m)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

func TestDiscoverFindsWhatIsWrong(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	b.exec(t, "STOP SLAVE; SET GLOBAL rpl_semi_sync_slave_enabled=0, GLOBAL read_only=0; CHANGE MASTER TO MASTER_USE_GTID=no; START SLAVE")
	b.awaitReplication(t)
	eventually(t, "b reads", func() bool {
		return a.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'") == "2"
	})
	refused := errors.New("who are you")
	login := func(address string) (core.Login, error) {
		if address == c.address() {
			return core.Login{}, refused
		}
		return loginAgent(address)
	}
	top := must[core.Topology](t)(core.Discover(t.Context(), a.address(), core.DiscoverOptions{Login: login, SemiSync: true}, dialects))
	for _, m := range top.Replicas {
		want := []string{core.RuleReadOnly, core.RuleSemiSync, core.RuleUsingGTID}
		if m.Address == c.address() {
			want = []string{core.RuleReachable}
		}
		if got := broken(m.Findings); !slices.Equal(got, want) || m.OK() {
			t.Errorf("%s: broken %v, want %v", m.Address, got, want)
		}
	}
	// A replica is no primary. It may have been one in another test, and not have
	// noticed yet that its replicas left.
	eventually(t, "b serves nobody", func() bool {
		return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'") == "0"
	})
	top = must[core.Topology](t)(core.Discover(t.Context(), b.address(), core.DiscoverOptions{Login: loginAgent}, dialects))
	if got := broken(top.Primary.Findings); !slices.Equal(got, []string{core.RuleSource}) || len(top.Replicas) != 0 {
		t.Errorf("broken %v, %d replicas", got, len(top.Replicas))
	}
	if _, err := core.Discover(t.Context(), "127.0.0.1:1", core.DiscoverOptions{Login: loginAgent}, dialects); !errors.Is(err, core.ErrUnreachable) {
		t.Errorf("nobody there: %v", err)
	}
	for _, address := range []string{"", "db1", "db1:x"} {
		if _, err := core.Discover(t.Context(), address, core.DiscoverOptions{Login: loginAgent}, dialects); err == nil {
			t.Errorf("%q is accepted", address)
		}
	}
}
