package directory_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

func TestRulesForVisitorsReachOnlyNodesThatApplyThem(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		n := follow(t, g)
		must(t, n.register("b"))
		add := func(id, kind, listen, allowFrom string, version int) api.TransferAddRequest {
			return api.TransferAddRequest{AuthCodeDigest: api.Digest("code"), TransferSpec: api.TransferSpec{
				ID: id, Kind: kind, ListenAddr: listen, TargetTunnelID: "tunnel-b", TargetAddr: "web:80", AllowFrom: allowFrom, ProxyProtocol: version,
			}}
		}
		for _, request := range []api.TransferAddRequest{
			add("", "http", "a.test", "nowhere", 0), add("", "http", "a.test", ",", 0), add("", "http", "a.test", strings.Repeat("::1,", 64)+"::1", 0),
			add("", "http", "a.test", "", 3), add("", "udp", ":5353", "", 2),
		} {
			keepertest.WantCode(t, fmt.Sprint(request.TransferSpec), g.Ask(api.TransferAdd, request, nil), api.BadRequest)
		}
		older := g.Members[0].Client(t, api.RoleNode)
		fetch := func(after api.DirectoryPosition) (u api.DirectoryUpdate) {
			must(t, rpc.Call(t.Context(), older.Query, api.DirectoryFetch, nil, api.DirectoryRequest{After: after}, &u))
			return u
		}
		n.sees(g, api.TransferAdd, add("limited", "http", "a.test", "", 0))
		before := fetch(api.DirectoryPosition{})
		n.sees(g, api.TransferDelete, api.TransferRequest{ID: "limited"})
		n.sees(g, api.TransferAdd, add("limited", "http", "*.A.test", "10.1.2.3/8,fd00::1", 0))
		n.sees(g, api.TransferAdd, add("announced", "tls", "a.test", "", 2))
		n.sees(g, api.TransferAdd, add("open", "http", "a.test", "", 0))

		if got := n.TransferByHost("http", "x.a.test"); got == nil || got.AllowFrom != "10.0.0.0/8,fd00::1/128" || n.Transfer("announced").ProxyProtocol != 2 {
			t.Errorf("a current node has %+v", n.TransfersOf("b"))
		}
		for _, after := range []api.DirectoryPosition{{}, before.DirectoryPosition} {
			rows := fetch(after).Transfers
			if limited, deleted := rows["limited"]; limited != nil || !deleted || rows["announced"] != nil || rows["open"] == nil {
				t.Errorf("after %+v, an older node gets %v", after, rows)
			}
		}
	})
}
