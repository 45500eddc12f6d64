package route

import (
	"testing"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
)

func TestReadsStayNear(t *testing.T) {
	g, err := gate.New("orders", gate.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	for name, c := range map[string]struct {
		primary api.ReadServer
		unfit   string // of the near replica
		want    string // a replica, or the reason for the primary
	}{
		"all are fit":               {api.ReadServer{Weight: 1, Tier: 1}, "", "near:1"},
		"only the primary is near":  {api.ReadServer{Weight: 1}, "it is down", Far.String()},
		"the primary is as far":     {api.ReadServer{Weight: 1, Tier: 1}, "it is down", "far:1"},
		"the primary is not listed": {api.ReadServer{}, "it is down", "far:1"},
	} {
		c.primary.Address, c.primary.Unfit = "primary:1", "it is the primary"
		list := &List{Primary: gate.Primary{Address: "primary:1"}, Servers: []api.ReadServer{
			c.primary, {Address: "far:1", Weight: 1, Tier: 1, Recorded: true}, {Address: "near:1", Weight: 1, Recorded: true, Unfit: c.unfit},
		}}
		found, why := New(Config{Context: t.Context(), Gate: g}).current().candidates(nil, list, Need{})
		got := why.String()
		if len(found) > 0 {
			got = nearest(found)[0].address
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
