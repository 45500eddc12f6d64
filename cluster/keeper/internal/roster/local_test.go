package roster_test

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

var localDocument = strings.ReplaceAll(`basic:
  config_name: shop
  user: zero_probe
  password: @probe}
host_groups:
  - name: g
    write: a:1
users:
  - name: app
    host_group: g
    password: @app}
  - name: billing
    host_group: g
    password: @billing}
  - names: cron, report
    host_group: g
    password: @table}
`, "@", "${file:/var/lib/zero/proxy/fleet-secrets/")

func TestTheTokenFixesALocalProxysRights(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, newFiles())
		readable := map[string]bool{"probe": true, "app": true, "billing": false, "table": false, "unused": false}
		for name := range readable {
			r.ask(api.SecretCreate, api.Secret{Name: name, Cluster: "shop"}, nil)
		}
		r.ask(api.ConfigPush, api.ConfigPushRequest{Content: localDocument}, nil)
		r.enrol(agent("db1", "a:1"), r.agent)
		var token api.TokenAnswer
		r.ask(api.HostInvite, api.InviteRequest{Accounts: "app,cron", Cluster: "shop"}, &token)
		join, web := must(trust.ParseJoin([]byte(token.Token))), proxy("web1")

		var offer api.HostJoinAnswer
		stranger, asking := r.Stranger(join, web.hello()), api.HostJoinRequest{Secret: join.Secret(), Name: "web1"}
		must(0, r.call(stranger, api.HostJoin, asking, &offer))
		if offer.Accounts != "app,cron" || offer.ProbePassword != "" || offer.Groups != nil {
			t.Errorf("the offer: %+v", offer)
		}
		asking.Request = must(trust.New().Request())
		r.refused(r.call(stranger, api.HostJoin, asking, nil), api.BadJoinToken, "zeroctl invite")
		node, elsewhere := proxy("web1"), proxy("web1")
		node.claim.Node, elsewhere.claim.Cluster = true, "other"
		for _, d := range []daemon{node, elsewhere, agent("web1", "b:1"), proxy("db1"), proxy("p1~1")} {
			if _, err := r.request(d, join); err == nil {
				t.Errorf("the token enrolled %+v", d.claim)
			}
		}
		web.claim.Accounts = "billing"
		r.enrol(web, join)
		_, err := r.request(proxy("web2"), join)
		r.refused(err, api.BadJoinToken, "used already")

		client := r.ClientAs(web.Holder, web.hello())
		for name, want := range readable {
			if err := r.call(client, api.SecretGet, api.SecretRequest{Name: name}, nil); (err == nil) != want {
				t.Errorf("the secret %s: %v", name, err)
			}
		}
		r.refused(r.call(client, api.ClusterDatasourcesSwitch, struct{}{}, nil), api.Forbidden, "local proxy")
		r.refused(r.call(client, api.ClientKill, api.ClientKillRequest{ID: 1, User: "billing"}, nil), api.Forbidden, "billing")
		must(0, r.call(client, api.HostLeave, struct{}{}, nil))
		if r.State().Credential(web.key()).Revoked == 0 {
			t.Error("its key is valid after it has left")
		}
	})
}
