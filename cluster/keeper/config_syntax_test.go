package keeper_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
)

// TestExtendedSyntaxSparesOlderPrograms: the keepers store such a document only at a feature level that excludes older
// keepers, and proxies get it in the basic syntax.
func TestExtendedSyntaxSparesOlderPrograms(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		const basic = "basic: {config_name: shop, user: probe}\nhost_groups:\n  - name: orders\n    write: a:1, b:1\nswitch:\n  auto_failover: true\n"
		g := keepertest.Start(t, 1)
		push := func(content string) {
			t.Helper()
			body, err := json.Marshal(api.ConfigPushRequest{Content: content})
			if err == nil {
				_, err = g.Operator.Call(keepertest.Within(t), api.ConfigPush, nil, body)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		push(basic)
		if g.State().FeatureLevel() >= 8 {
			t.Errorf("the basic syntax raised the feature level to %d", g.State().FeatureLevel())
		}
		extended := strings.Replace(basic, "true", "yes", 1)
		push(extended)
		if g.State().FeatureLevel() < 8 || string(g.State().LiveConfig("shop").Content) != extended {
			t.Errorf("at feature level %d the keepers store %q", g.State().FeatureLevel(), g.State().LiveConfig("shop").Content)
		}
		hello := api.HelloRequest{Role: api.RoleProxy, ID: "p1", Cluster: "shop", Address: "127.0.0.1:1", Incarnation: "i"}
		proxy, err := transport.NewClient(transport.ClientConfig{Dial: simnet.DialContext, Endpoints: []string{g.Leader().Address}, Hello: hello})
		if err != nil {
			t.Fatal(err)
		}
		defer proxy.Close()
		fetched, err := proxy.Call(keepertest.Within(t), api.ConfigFetch, nil, nil)
		if err != nil || !strings.Contains(string(fetched.Data), "auto_failover: true\n") {
			t.Errorf("a proxy gets %+v, %v", fetched, err)
		}
	})
}
