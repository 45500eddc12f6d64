package roster_test

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestTheRemedyForARenamedAgentWorks(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		r.enrol(agent("db2", "db:3306"), r.agent)
		renamed := agent("new", "db:3306")
		_, err := r.request(renamed, r.token(api.TokenRequest{Role: api.RoleAgent, Name: "new", Replace: true}))
		r.refused(err, api.Conflict, "`zeroctl trust token agent new --datasource db:3306 --replace`")
		r.enrol(renamed, r.token(api.TokenRequest{Role: api.RoleAgent, Name: "new", Datasource: "db:3306", Replace: true}))
	})
}
