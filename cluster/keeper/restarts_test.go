package keeper

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// R29: an agent of an earlier release asks for no admission, and gets no lease for a primary that came back with less.
func TestOldAgentIsHeld(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		returns := func(position string) api.Grant {
			f.agents[0].set(func(a *actor) {
				a.readOnly, a.says = true, func(b *api.AgentHeartbeatRequest) { b.Position, b.Applied, b.UptimeS = position, "", 1 }
			})
			return only(t, f.agents[0].beat())
		}
		if returns("0-1-90").Open {
			t.Error("the older copy may open")
		}
		var view api.ClusterViewAnswer
		f.must(api.ClusterView, nil, &view)
		if text := strings.Join(view.Problems, "\n"); !strings.Contains(text, "without the transactions 91 to 99") {
			t.Errorf("problems: %s", text)
		}
		wantCode(t, "reopen", f.ask(api.GroupReopen, api.GroupReopenRequest{HostGroup: "orders", Reason: "r"}, nil), api.InvalidSwitch)
		if !returns("0-1-99").Open {
			t.Error("the whole copy stays closed")
		}
	})
}
