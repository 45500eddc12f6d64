package health

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/finding"
)

func TestNoRebuildIsOfferedWithoutAPrimary(t *testing.T) {
	out := &report{}
	for _, out.group = range []string{"orders", "users", "carts"} {
		replica := out.group + "-db2:3306"
		out.add(finding.ReplicationBroken.About(replica, "error 1062").Advise("Repair them, or rebuild the server.").
			With(finding.Zeroctl("clone", "start", replica, "--force")))
	}
	out.add(finding.PrimaryRestarted.About("carts", "restarted"))
	out.group = "users"
	out.add(finding.PrimaryDown.About("users", "down"))
	if f := out.advise(nil, out.list[0]); len(f.Commands) != 1 {
		t.Errorf("beside a working primary: %+v", f)
	}
	for _, f := range out.list[1:3] {
		if f := out.advise(nil, f); len(f.Commands) != 0 || !strings.Contains(f.Remedy, "Do not rebuild") {
			t.Errorf("beside a dead or restarted primary: %+v", f)
		}
	}
}
