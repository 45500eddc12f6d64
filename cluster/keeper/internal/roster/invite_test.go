package roster_test

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestAHostJoinsWithAnInvitation(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		var token api.TokenAnswer
		r.ask(api.SecretCreate, api.Secret{Name: api.ProbeSecret, Value: "p"}, nil)
		r.ask(api.HostInvite, api.InviteRequest{}, &token)
		join, host, hello := must(trust.ParseJoin([]byte(token.Token))), trust.New(), api.HelloRequest{Role: api.RoleOperator, ID: "root@db2"}
		ask := func(secret, name string, request []byte) (answer api.HostJoinAnswer, err error) {
			err = r.call(r.Stranger(join, hello), api.HostJoin, api.HostJoinRequest{Secret: secret, Name: name, Request: request}, &answer)
			return answer, err
		}
		_, err := ask(r.agent.Secret(), hello.ID, nil)
		r.refused(err, api.BadJoinToken, "zeroctl invite")
		if plan := must(ask(join.Secret(), hello.ID, nil)); plan.Certificate != nil || plan.ProbePassword != "p" || !slices.Equal(plan.Keepers, []string{r.Leader().Address}) {
			t.Errorf("the plan: %+v", plan)
		}
		must(ask(join.Secret(), hello.ID, must(host.Request())))
		again := must(ask(join.Secret(), hello.ID, must(host.Request())))
		must(0, host.Install(again.Certificate, again.Roster))
		must(0, r.call(r.ClientAs(host, hello), api.SecretList, api.Page{}, nil))
		_, err = ask(join.Secret(), "root@db3", nil)
		r.refused(err, api.BadJoinToken, "used already")
	})
}
