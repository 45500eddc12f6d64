package scope_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// twoClusters has the cluster shop with the group shop-g of shop:1 and shop:2, and the same for bank.
func twoClusters(t *testing.T) *rig {
	r := newRig(t, 1)
	for _, name := range []string{"shop", "bank"} {
		document := "basic: {config_name: %s, user: u, password: '${env:PW}'}\nhost_groups:\n  - {name: %[1]s-g, write: '%[1]s:1,%[1]s:2'}\n"
		r.Must(api.ConfigPush, api.ConfigPushRequest{Content: fmt.Sprintf(document, name)}, nil)
	}
	return r
}

func TestAgentKeepsToItsGroup(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := twoClusters(t)
		agent := r.as(api.Identity{Role: api.RoleAgent, Name: "a", Datasource: "shop:2"})
		agent.gets(api.OK, api.GroupList, api.GroupListRequest{Name: "shop-g"})
		agent.gets(api.OK, api.ConfigShow, api.ConfigShowRequest{Cluster: "shop"})
		agent.gets(api.OK, api.SnapshotSave, api.SnapshotSaveRequest{})
		agent.gets(api.Forbidden, api.GroupList, api.GroupListRequest{})
		agent.gets(api.Forbidden, api.GroupList, api.GroupListRequest{Name: "bank-g"})
		agent.gets(api.Forbidden, api.ConfigShow, api.ConfigShowRequest{Cluster: "bank"})
		agent.gets(api.Forbidden, api.SwitchStart, api.SwitchStartRequest{HostGroup: "shop-g", ToIndex: 1, Reason: "r"})
		agent.gets(api.Forbidden, api.SectionPut, api.SectionRequest{ID: []byte("a"), Section: []byte("b")})
		agent.gets(api.BadRequest, api.AgentHeartbeat, api.AgentHeartbeatRequest{Address: "shop:1"})

		outsider := r.as(api.Identity{Role: api.RoleAgent, Name: "b", Datasource: "new:1"})
		outsider.gets(api.Forbidden, api.SnapshotSave, api.SnapshotSaveRequest{})
		outsider.gets(api.Forbidden, api.ConfigShow, api.ConfigShowRequest{Cluster: "shop"})

		// A stamp that is ahead of the record freezes a group.
		for group, frozen := range map[string]bool{"bank-g": false, "shop-g": true} {
			ahead := api.Stamp{Epoch: r.State().Epoch(), Generation: r.State().Group(group).Generation + 1}
			agent.gets(api.OK, api.AgentHeartbeat, api.AgentHeartbeatRequest{Address: "shop:2", HostGroup: group, Stamp: ahead})
			if got := r.State().Group(group).IsFrozen(); got != frozen {
				t.Errorf("after a stamp from an agent of shop-g, %s is frozen: %v", group, got)
			}
		}
	})
}

func TestProxyKeepsToItsCluster(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		proxy := twoClusters(t).as(api.Identity{Role: api.RoleProxy, Name: "p", Cluster: "shop"})
		proxy.gets(api.OK, api.ConfigFetch, api.ConfigFetchRequest{})
		proxy.gets(api.Forbidden, api.ConfigFetch, api.ConfigFetchRequest{ClusterName: "bank"})
		proxy.gets(api.Forbidden, api.ClusterDatasourcesSwitch, api.ClusterDatasourcesSwitchRequest{HostGroup: "bank-g", ToIndex: 1, Reason: "r"})
		proxy.gets(api.BadRequest, api.ProxyRegister, api.ProxyRegisterRequest{ClusterName: "bank"})
		proxy.gets(api.Forbidden, api.Watch, api.WatchRequest{})
	})
}

func TestNodeKeepsToItsName(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		node := newRig(t, 1).as(api.Identity{Role: api.RoleNode, Name: "n1"})
		own, other := api.NodeRef{NodeID: "n1", ConnectionID: "c"}, api.NodeRef{NodeID: "n2", ConnectionID: "c"}
		node.gets(api.OK, api.TunnelNodeOnline, api.NodeRecord{NodeRef: own, ServiceAddr: "n:1", Fingerprint: "f"})
		node.gets(api.OK, api.TunnelNodeHeartbeat, own)
		node.gets(api.Forbidden, api.TunnelNodeOnline, api.NodeRecord{NodeRef: other, ServiceAddr: "n:1", Fingerprint: "f"})
		node.gets(api.Forbidden, api.TunnelNodeHeartbeat, other)
		node.gets(api.Forbidden, api.TunnelNodeOffline, other)
		login := api.TunnelLoginRequest{Node: other, TokenDigest: make([]byte, 32)}
		login.ClientID, login.ConnectionID = "x", "x"
		node.gets(api.Forbidden, api.TunnelLogin, login)
	})
}

func TestClientKeepsToItsPrefixes(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1)
		client := r.as(api.Identity{Role: api.RoleClient, Name: "shop", Prefixes: []string{"shop/", "cart/"}})
		change := func(id string) api.SectionChange {
			return api.SectionChange{Do: api.DoPut, ID: []byte(id), Section: []byte("batch")}
		}
		for id, code := range map[string]api.Code{"shop/": api.OK, "cart/7": api.OK, "shop": api.Forbidden, "bank/1": api.Forbidden, "": api.Forbidden} {
			section := api.SectionRequest{ID: []byte(id), Section: []byte("s")}
			client.gets(code, api.SectionPut, section)
			client.gets(code, api.SectionGet, section)
			client.gets(code, api.SectionList, api.SectionListRequest{Prefix: []byte(id)})
			client.gets(code, api.SectionUpdate, api.SectionUpdateRequest{Changes: []api.SectionChange{change("cart/" + id), change(id)}})
			if stored := r.State().Section("cart/"+id, "batch") != nil; stored != (code == api.OK) {
				t.Errorf("a batch with the id %q stored its other change: %v", id, stored)
			}
			begun := errors.New("the watch has begun")
			err := client.Watch(keepertest.Within(t), api.WatchRequest{Prefix: []byte(id)}, func(api.WatchLine) error { return begun })
			if code == api.OK && !errors.Is(err, begun) || code != api.OK && !errors.Is(err, api.ErrForbidden) {
				t.Errorf("a watch of %q: %v", id, err)
			}
		}
	})
}

func TestRecordsNameTheCertificate(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, 1)
		document := "basic: {config_name: c, user: u, password: literal}\nhost_groups:\n  - {name: g, write: 'a:1'}\n"
		operator := r.as(api.Identity{Role: api.RoleOperator, Name: "alice"})
		operator.gets(api.OK, api.ConfigPush, api.ConfigPushRequest{Content: document})
		var shown api.ConfigShowAnswer
		must(t, operator.ask(api.ConfigShow, api.ConfigShowRequest{}, &shown))
		if shown.Author != "alice" {
			t.Errorf("the author is %q", shown.Author)
		}
		r.as(api.Identity{Role: api.RoleViewer, Name: "bob"}).gets(api.Forbidden, api.ConfigShow, api.ConfigShowRequest{}) // for the password
	})
}
