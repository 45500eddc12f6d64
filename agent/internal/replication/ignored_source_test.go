package replication

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestIgnoringLastsUntilTheReplicaReceives(t *testing.T) {
	var i Ignoring
	for n, step := range []struct {
		ignored, receiver string
		want              bool
	}{{"", "No", false}, {"2", "Yes", true}, {"", "Connecting", true}, {"", "Yes", false}, {"", "No", false}} {
		r := &mysql.Replication{SourceServerID: 2, IgnoredServers: step.ignored, IORunning: step.receiver}
		if why := i.Why(mysql.State{Reachable: true, Flavor: mysql.MySQL, ServerID: 1, Replication: r}); (why != "") != step.want {
			t.Errorf("step %d, %+v: %q", n, step, why)
		}
	}
}

func TestIgnoringOutlivesTheAgent(t *testing.T) {
	dir := t.TempDir()
	for n, step := range []struct {
		ignored, receiver string
		want              bool
	}{{"2", "Yes", true}, {"", "No", true}, {"", "Yes", false}, {"", "No", false}} {
		var i Ignoring
		i.Load(dir, hclog.NewNullLogger())
		r := &mysql.Replication{SourceServerID: 2, IgnoredServers: step.ignored, IORunning: step.receiver}
		if why := i.Why(mysql.State{Reachable: true, Flavor: mysql.MySQL, ServerID: 1, Replication: r}); (why != "") != step.want {
			t.Errorf("process %d, %+v: %q", n, step, why)
		}
	}
}
