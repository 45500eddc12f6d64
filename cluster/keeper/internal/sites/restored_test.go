package sites_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
)

var thaw = api.GroupThawRequest{HostGroup: group, Primary: db, Reason: "the site was lost", Apply: true}

// restored returns a keeper from f's snapshot, without daemons.
func (f *fleet) restored() *fleet {
	c := &fleet{t: f.t, ca: f.ca}
	c.startKeepers(1, f.state())
	return c
}

func (f *fleet) addAgent(serverID, recalls string) {
	f.id, f.recalls = serverID, recalls
	f.daemon(api.Identity{Role: api.RoleAgent, Name: "a", Datasource: db}, db, f.beatAgent)
	f.addProxy("p" + serverID)
}

func (f *fleet) keepsToItself() {
	f.t.Helper()
	time.Sleep(15 * time.Second)
	f.set(func() {
		if len(f.sent) > 0 || f.source.Digest() != "" {
			f.t.Errorf("the copy has called another site %d times, and has the source %v", len(f.sent), f.source.Addresses)
		}
	})
}

func (f *fleet) saysSuspended() bool {
	var v api.ClusterViewAnswer
	f.must(api.ClusterView, struct{}{}, &v)
	return slices.ContainsFunc(v.Findings, func(found api.Finding) bool {
		return found.Kind == string(finding.SiteSuspended) && found.Severity == api.SeverityWarning
	})
}

func TestRebuiltSiteLeavesThePairAlone(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, b := pair(t, 1, 1)
		main, standby := a.restored(), b.restored()
		main.addAgent(a.id, "")      // a new agent, whose server has the old id
		standby.addAgent("9", group) // the agent of an earlier rehearsal
		main.keepsToItself()
		main.must(api.GroupThaw, thaw, nil)
		main.set(func() { main.recalls = group })
		main.refuses("backup adopt", api.SiteInvite, site.InviteRequest{HostGroup: group})
		standby.refuses("backup adopt", api.SitePromote, promote)
		standby.plan(api.SitePromote, promoteLost)
		for _, c := range []*fleet{main, standby} {
			c.await("the copy takes writes", c.writes.Load)
			if !c.saysSuspended() {
				t.Errorf("copy %s is not suspended", c.id)
			}
			c.must(api.FleetResume, struct{}{}, nil)
			c.keepsToItself()
			if c.saysSuspended() || c.record().Paired() {
				t.Errorf("adopted copy %s is suspended or paired: %+v", c.id, c.record())
			}
		}
		settled(a, b)
	})
}

func TestRebuiltStandbyAwaitsAdoptionForItsSource(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := start(t, "1", 1)
		f.plan(api.SiteFollow, outside("old:3306", "secret"))
		c := f.restored()
		c.addAgent("9", "")
		c.must(api.GroupThaw, thaw, nil)
		c.keepsToItself()
		c.must(api.FleetResume, struct{}{}, nil)
		c.await("it replicates", func() bool { return c.now().receives() })
	})
}

func TestKeepersOfALivingFleetSuspendNothing(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, _ := pair(t, 1, 1)
		c := a.restored()
		a.cut.Store(true)
		c.addAgent(a.id, group)
		c.await("it writes, and hears its standby", func() bool { return c.writes.Load() && c.view().OtherRole == api.SiteStandby })
		c.must(api.FleetResume, struct{}{}, nil)
		if stage := fsm.RestorationOf(c.state()).Stage; stage != "" || !c.record().Paired() {
			t.Errorf("stage %q, record %+v", stage, c.record())
		}
	})
}

func TestRestoredKeepersOrderNothingOfTheOriginal(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const address = "10.0.0.100:6033"
		f := start(t, "1", 1)
		f.must(api.ConfigPush, api.ConfigPushRequest{Content: strings.Replace(document, "basic:\n", "basic:\n  service_address: "+address+"\n", 1)}, nil)
		c := f.restored()
		proxy := c.ClientAs(must(c.ca.Issue(api.Identity{Role: api.RoleProxy, Name: "new", Cluster: "shop"})),
			api.HelloRequest{Role: api.RoleProxy, ID: "new", Cluster: "shop", Address: "new:6033", Incarnation: "1"})
		beat := func() (answer api.HeartbeatAnswer) {
			holds := api.ProxyHeartbeatRequest{Seq: 1, Status: api.StatusReady, Address: "new:6033", Addresses: []api.AddressReport{{Address: address}}}
			keepertest.WantCode(t, "a heartbeat", rpc.Call(keepertest.Within(t), proxy.Query, api.ProxyHeartbeat, nil, holds, &answer), api.OK)
			return answer
		}
		agent := c.ClientAs(must(c.ca.Issue(api.Identity{Role: api.RoleAgent, Name: "b", Datasource: "b:3306"})),
			api.HelloRequest{Role: api.RoleAgent, ID: "b", Address: "b:3306", Incarnation: "1"})
		clusterID := func() error { return rpc.Call(keepertest.Within(t), agent.Query, api.NodeStatus, nil, struct{}{}, nil) }

		if answer := beat(); answer.Addresses != nil || !slices.Equal(answer.Avoid, []string{db}) {
			t.Errorf("a suspended fleet's proxy gets %+v", answer)
		}
		keepertest.WantCode(t, "the id for an archive", clusterID(), api.Conflict)
		c.refuses("original site", api.GroupThaw, thaw)
		c.refuses("backup adopt", api.AddressTry, api.AddressTryRequest{Cluster: "shop", Address: address})
		c.refuses("backup adopt", api.BackupCheck, api.BackupPolicy{HostGroup: group, Storage: "/mnt/backups"})

		c.must(api.FleetResume, struct{}{}, nil)
		if answer := beat(); len(answer.Addresses) != 1 || !answer.Addresses[0].Yields || answer.Avoid != nil {
			t.Errorf("an adopted fleet's proxy gets %+v", answer)
		}
		keepertest.WantCode(t, "the id for an archive", clusterID(), api.OK)
	})
}
