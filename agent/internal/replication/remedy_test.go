package replication

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestBrokenAdvisesARebuildOnlyForDrift(t *testing.T) {
	for _, c := range []struct {
		errno    uint
		canClone bool
		commands int
	}{{1032, true, 1}, {1146, true, 1}, {1032, false, 0}, {1205, true, 0}} {
		f := new(Follower)
		f.Address, f.CanClone = "db2:3306", c.canClone
		got := f.Broken("text", fmt.Errorf("follow: %w", &mysql.ReplicationError{Thread: "sql", Errno: c.errno}))
		if len(got.Commands) != c.commands {
			t.Errorf("%+v: got the commands %v", c, got.Commands)
		}
	}
}

func TestBrokenLeavesTheOnlyCopyToAnOperator(t *testing.T) {
	f := new(Follower)
	f.Address, f.CanClone = "db2:3306", true
	got := f.Broken("text", fmt.Errorf("%w: 0-1-9", errSourceBehind))
	if len(got.Commands) > 0 || !strings.Contains(got.Remedy, "only copy") {
		t.Errorf("got %+v", got)
	}
}
