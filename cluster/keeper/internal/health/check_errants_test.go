package health

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestOwnWrites(t *testing.T) {
	for _, c := range []struct{ name, role, primary, replica, want string }{
		{"a newer heartbeat", "primary", "0-1-5", "0-1-9", ""},
		{"another domain", "primary", "0-1-5", "0-1-5,9-2-1", "9-2-1"},
		{"an idle primary", "primary", "0-1-5", "0-2-6", "0-2-6"},
		{"a former primary", "primary", "0-1-9,7-2-3", "0-2-8,7-2-3", ""},
		{"a heartbeat from before the switch", "replica", "0-2-5", "0-2-8", ""},
		{"an unknown position", "primary", "?", "0-2-8", ""},
	} {
		primary := api.AgentHeartbeatRequest{ServerID: "1", Role: c.role, Position: c.primary}
		replica := api.AgentHeartbeatRequest{ServerID: "2", Role: "replica", Receiving: true, Position: c.replica}
		if got := ownWrites(primary, replica); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNoAdviceToRebuildDuringAClone(t *testing.T) {
	var out report
	clone := finding.Zeroctl("clone", "start")
	out.add(finding.ErrantTransactions.About("a", "").With(clone), finding.ErrantTransactions.About("b", "").With(clone), finding.RebuildRunning.About("a", ""))
	if cloned, other := out.advise(nil, out.list[0]), out.advise(nil, out.list[1]); len(cloned.Commands) != 0 || len(other.Commands) != 1 || cloned.Remedy == other.Remedy {
		t.Errorf("%+v and %+v", cloned, other)
	}
}
