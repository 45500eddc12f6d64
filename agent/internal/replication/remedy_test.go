package replication

import (
	"fmt"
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
