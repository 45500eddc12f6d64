package keeper

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// A primary's enabled events need its scheduler. A replica's scheduler may be off.
func TestIdleEvents(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		for scheduler, want := range map[string]bool{"ON": false, "OFF": true, "DISABLED": true} {
			shows(f.agents[0], api.ClientView{Events: []string{"shop.tick"}, Settings: map[string]string{"event_scheduler": scheduler}})
			shows(f.agents[1], api.ClientView{Events: []string{"shop.own"}, Settings: map[string]string{"event_scheduler": "OFF"}})
			eventually(t, "the note follows the scheduler, which is "+scheduler, func() bool {
				beatOnce(f.agents)
				var view api.ClusterViewAnswer
				f.must(api.ClusterView, struct{}{}, &view)
				return slices.ContainsFunc(view.Findings, func(f api.Finding) bool { return f.Kind == "events-idle" }) == want
			})
		}
	})
}
