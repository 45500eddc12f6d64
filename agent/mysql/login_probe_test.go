package mysql

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"testing"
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
	if id := must[string](t)(s.Reach(t.Context(), Source{Host: host, Port: port})); id != must[State](t)(s.State(t.Context())).Identity {
		t.Errorf("server_id %q", id)
	}
	if err := s.Login(t.Context()); err != nil {
		t.Error(err)
	}
	wrong := n.server(t, func(c *Config) {
		c.Password = func() (string, error) { return "wrong", nil }
		c.ReplicationPassword = c.Password
	})
	if err := wrong.Login(t.Context()); !errors.Is(err, ErrLogin) || !strings.Contains(Plain(err), "Access denied") {
		t.Errorf("a wrong password: %v", err)
	}
	if _, err := wrong.Reach(t.Context(), Source{Host: host, Port: port}); !errors.Is(err, ErrLogin) {
		t.Errorf("a wrong password for replication: %v", err)
	}
	if _, err := s.Reach(t.Context(), Source{Host: "db1.invalid", Port: port}); !strings.HasPrefix(Plain(err), "the name db1.invalid does not resolve there") {
		t.Errorf("a name that does not exist: %v", err)
	}
}
