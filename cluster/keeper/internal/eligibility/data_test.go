package eligibility

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestErrantBesideADeadPrimary(t *testing.T) {
	for _, c := range []struct{ name, logged, applied, want string }{
		{"a write in another domain", "0-1-5,9-2-1", "0-1-5", "9-2-1"},
		{"a former primary", "0-2-8,7-2-3", "0-1-9,7-2-3", ""},
		{"an unknown applied position", "0-2-8", "", ""},
		{"an unreadable position", "?", "0-1-5", ""},
	} {
		replica := api.AgentHeartbeatRequest{ServerID: "2", Role: "replica", Position: c.logged, Applied: c.applied}
		if got := Errant(&api.AgentHeartbeatRequest{ServerID: "1", Dead: true}, &replica); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
