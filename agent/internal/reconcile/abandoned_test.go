package reconcile

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// R31
func TestAbandonedServerNeitherFollowsNorOpens(t *testing.T) {
	m := rolestate.Memory{Address: "b:1", Rewound: 3, Abandoned: "b:1"}
	replica := func(host, io string) mysql.State {
		return mysql.State{ReadOnly: true, GTIDSlavePos: "0-1-9", Replication: &mysql.Replication{SourceHost: host, SourcePort: 1, IORunning: io}}
	}
	for name, c := range map[string]struct {
		primary string
		state   mysql.State
		want    action
	}{
		"stopped":           {"a:1", replica("a", "No"), nothing},
		"without a source":  {"a:1", mysql.State{ReadOnly: true, GTIDSlavePos: "0-1-9"}, nothing},
		"retrying":          {"a:1", replica("a", "Connecting"), stopReceiving},
		"another source":    {"a:1", replica("c", "Yes"), stopReceiving},
		"just cloned":       {"a:1", replica("a", "Yes"), nothing},
		"named the primary": {"b:1", mysql.State{ReadOnly: true}, nothing},
		"writable":          {"b:1", mysql.State{}, setReadOnly},
	} {
		grant := api.Grant{Primary: api.Datasource{Address: c.primary}, Open: true, Committed: 3, Stamp: api.Stamp{Generation: 3, Step: api.StepIdle}}
		if got := compareWith(m, grant, c.state); got.do != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
