package replicas

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// R28: the leader corrects the agent's count with its newer record.
func TestStrangersIn(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, state, g := recorded(t, beats{db2: {SemiSync: api.SemiSync{Known: true}}})
		reporting := api.Datasource{Address: "reports:3306", ServerID: "9"}
		other, joined := api.Datasource{Address: "cdc@10.1.1.1:4711"}, api.Datasource{Address: db1, ServerID: "2"}
		for want, seen := range map[string]api.Acknowledgers{
			"":                           {Surplus: 1, Unrecorded: []api.Datasource{joined, reporting}},
			"reports:3306 (server_id 9)": {Recorded: []string{"2", "3"}, Unrecorded: []api.Datasource{reporting}},
			"cdc@10.1.1.1:4711 or reports:3306 (server_id 9)":  {Surplus: 1, Unrecorded: []api.Datasource{reporting, other}},
			"cdc@10.1.1.1:4711 and reports:3306 (server_id 9)": {Surplus: 2, Unrecorded: []api.Datasource{reporting, other}},
		} {
			if got := r.strangersIn(state, g, api.AgentHeartbeatRequest{Acknowledgers: &seen}); got != want {
				t.Errorf("%+v names %q, want %q", seen, got, want)
			}
		}
	})
}
