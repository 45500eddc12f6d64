package roster_test

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func standingFiles() files {
	f := must(trust.InitStanding("shop"))
	keeper := must(trust.ParseJoin(f.Keeper))
	ann := must(keeper.Authority().Issue(api.Identity{Role: api.RoleOperator, Name: "ann"}))
	return files{keeper, must(trust.ParseJoin(f.Proxy)), must(trust.ParseJoin(f.Agent)), ann}
}

func pod(name string) daemon {
	d := proxy(name)
	d.claim.Lapses = true
	return d
}

func (r *rig) register(d daemon) {
	r.apply(&fsm.RegisterProxy{Cluster: "shop", ID: d.claim.Name, Address: "p:1", Incarnation: "i"})
	r.apply(&fsm.SetProxyStatus{Cluster: "shop", ID: d.claim.Name, To: fsm.StatusUp})
}

func TestOnlyASilentProxyOfAStandingSecretLapses(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, standingFiles())
		running, older := r.enrol(pod("running"), r.proxy), r.enrol(proxy("older"), r.proxy)
		host := r.enrol(pod("host"), r.token(api.TokenRequest{Role: api.RoleProxy, Name: "host"}))
		killed := r.enrol(pod("killed"), r.proxy)
		r.follow(running)
		r.register(host)
		r.register(killed)
		testkit.Patience(time.Minute).Eventually(t, "the lapse", func() bool { return r.State().Credential(killed.key()) == nil })
		if left := r.State().Proxies("shop"); len(left) != 1 || left[0].ID != "host" {
			t.Errorf("%d proxies are registered, want only the host", len(left))
		}
		for _, d := range []daemon{running, older, host} {
			if r.State().Credential(d.key()) == nil {
				t.Errorf("proxy %s has lapsed", d.claim.Name)
			}
		}
		r.refused(r.call(r.ClientAs(killed.Holder, killed.hello()), api.TrustSync, api.SyncRequest{}, nil), api.IdentityExpired, "lapsed")
		r.follow(r.enrol(killed, r.proxy))
		_, err := r.request(pod("running"), r.proxy)
		r.refused(err, api.Conflict, "another key")
	})
}

func TestAProxyWithAnEmptyDirectoryGetsItsNameBack(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, standingFiles())
		first, second := r.enrol(pod("p1"), r.proxy), pod("p1")
		r.register(first)
		_, err := r.request(second, r.proxy)
		r.refused(err, api.Conflict, "another key")
		time.Sleep(11 * time.Second) // simulated
		_, err = r.request(second, r.agent)
		r.refused(err, api.BadJoinToken, "role")
		if r.State().Credential(first.key()) == nil {
			t.Error("a wrong secret has freed the name")
		}
		r.enrol(second, r.proxy)
		if r.State().Credential(first.key()) != nil || len(second.Roster().Revoked) > 0 {
			t.Error("the first key has left a trace")
		}
	})
}

func TestOneCommandFreesAnAgentsName(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, standingFiles())
		key := r.enrol(agent("db-1", "db-1:3306"), r.agent).key()[:12]
		for _, d := range []daemon{agent("db-1", "db-2:3306"), agent("db-2", "db-1:3306")} {
			_, err := r.request(d, r.agent)
			r.refused(err, api.Conflict, "`zeroctl trust revoke agent db-1 --key "+key+"`")
		}
		command := api.RevokeRequest{Role: api.RoleAgent, Name: "db-1", Key: key}
		r.ask(api.TrustRevoke, command, nil)
		successor := r.enrol(agent("db-1", "db-1:3306"), r.agent)
		r.ask(api.TrustRevoke, command, nil) // a repetition spares the successor
		r.follow(successor)
	})
}

func TestAWithdrawalOutlastsTheLossOfAllKeepers(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		old := closed(t, standingFiles())
		old.ask(api.TrustRevoke, api.RevokeRequest{Role: api.RoleProxy}, nil)
		survivor := old.enrol(agent("db-1", "db-1:3306"), old.agent)

		r := closed(t, old.files)
		r.follow(survivor)
		_, err := r.request(pod("p1"), r.proxy)
		r.refused(err, api.BadJoinToken, "withdrawn")
		r.enrol(pod("p1"), r.token(api.TokenRequest{Role: api.RoleProxy, Cluster: "shop", Standing: true}))
		r.ahead.Store(int64(100 * fsm.JoinFileLife))
		r.enrol(agent("db-2", "db-2:3306"), r.agent)
	})
}

func TestAKeeperReportsOnlyForItself(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, standingFiles())
		peer := r.ClientAs(r.give(trust.New(), 1, api.TrustClosed), api.HelloRequest{Role: api.RoleKeeper, ID: "k2"})
		keepertest.WantCode(t, "another member's report", r.call(peer, api.TrustReport, map[string]string{"member": "other"}, nil), api.IdentityMismatch)
	})
}

func TestNewKeepersLearnAReplacedSecret(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := closed(t, standingFiles())
		later := trust.NewToken(r.agent.Hash(), api.RoleAgent)
		request := api.TokenRequest{Role: api.RoleAgent, Standing: true, Digest: later.Digest()}
		r.ask(api.TrustToken, request, nil)
		r.ask(api.TrustToken, request, nil)
		r.enrol(agent("db-1", "db-1:3306"), later)
		request.Digest = r.agent.Digest()
		r.refused(r.call(r.op, api.TrustToken, request, nil), api.BadJoinToken, "withdrawn")
	})
}
