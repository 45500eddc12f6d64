package keeper

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestRollbackKeepsANewAddress(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const to = "10.0.0.33:3306"
		f, silence := apartWorld(t)
		first := f.state().LiveConfig("shop")
		silence(f.agents[2])
		eventually(t, "the agent is silent", func() bool { return f.leader().keeper.Load().fleet.Presence.Agent(db2).Silent })
		want := strings.Replace(string(first.Content), db2, to, 1)
		f.must(api.ConfigPush, api.ConfigPushRequest{Content: want + "# later\n", Comment: "host db3 moves", MovedFrom: db2, MovedTo: to}, nil)
		var preview api.ConfigShowAnswer
		f.must(api.ConfigShow, api.ConfigShowRequest{ConfigID: first.ConfigID, ForRollback: true}, &preview)
		f.must(api.ConfigRollback, api.ConfigRollbackRequest{ConfigID: first.ConfigID}, nil)
		if got := string(f.state().LiveConfig("shop").Content); got != want || preview.Content != want {
			t.Errorf("published:\n%s\nafter the preview:\n%s", got, preview.Content)
		}
		if orders := f.tape.of(api.RollbackConfig); len(orders) > 0 {
			t.Errorf("proxies were told to use their copy with the former address: %v", orders)
		}
	})
}
