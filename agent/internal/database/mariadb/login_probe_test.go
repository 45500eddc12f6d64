package mariadb

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestReach: a login that only the next connection needs is tried before.
func TestReach(t *testing.T) {
	t.Parallel()
	n := loneServer(t)
	host, text, err := net.SplitHostPort(n.address())
	if err != nil {
		t.Fatal(err)
	}
	port := uint16(must[uint64](t)(strconv.ParseUint(text, 10, 16)))
	s := n.server(t)
	if id := must[string](t)(s.Reach(t.Context(), core.Source{Host: host, Port: port})); id != must[core.State](t)(s.State(t.Context())).Identity {
		t.Errorf("server_id %q", id)
	}
	if err := s.Login(t.Context()); err != nil {
		t.Error(err)
	}
	wrong := n.server(t, func(c *core.Config) {
		c.Password = func() (string, error) { return "wrong", nil }
		c.ReplicationPassword = c.Password
	})
	if err := wrong.Login(t.Context()); !errors.Is(err, core.ErrLogin) || !strings.Contains(core.Plain(err), "Access denied") {
		t.Errorf("a wrong password: %v", err)
	}
	if _, err := wrong.Reach(t.Context(), core.Source{Host: host, Port: port}); !errors.Is(err, core.ErrLogin) {
		t.Errorf("a wrong password for replication: %v", err)
	}
	if _, err := s.Reach(t.Context(), core.Source{Host: "db1.invalid", Port: port}); !strings.HasPrefix(core.Plain(err), "the name db1.invalid does not resolve there") {
		t.Errorf("a name that does not exist: %v", err)
	}
}
