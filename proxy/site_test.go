package proxy

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// demotedClients notes whether the gate was open at each closing of the sessions.
type demotedClients struct{ rewoundClients }

func (c *demotedClients) CloseDemoted(group string, _ api.SiteRole) int { return c.CloseRewound(group) }
func (*demotedClients) PinnedCertificates() string                      { return "" }

func TestChangesOfRole(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		clients := &demotedClients{rewoundClients{r: r}}
		r.Serves(clients)
		g, err := r.Proxy.group("orders")
		ok(t, err)
		for _, step := range []struct {
			generation uint64
			role       string
			closings   string
			reign      uint64 // of the sessions' connections and the dumps
		}{
			{2, api.SiteMain, "[]", 2},
			{3, api.SiteStandby, "[false]", 2},
			{4, api.SiteMain, "[false]", 2},
			{7, api.SiteStandby, "[false false]", 7}, // the primary may have been away
			{8, api.SiteFrozen, "[false false false]", 8},
		} {
			now := grant(stamp(step.generation, api.StepIdle), step.generation, 0, addrA, true)
			now.Site.Role, now.Confirmed.Era = step.role, fmt.Sprint(step.generation)
			if step.generation == 4 { // the order comes first
				g.gate.Hold()
				ok(t, r.give(now.Stamp, api.RecoverWritingProxyDatasource, api.RecoverWritingProxyDatasourceRequest{HostGroup: "orders", Site: now.Site}))
				ok(t, TakesWrites(r.Proxy, "orders"))
				r.is(addrA, false)
			}
			ok(t, r.hear(now))
			ok(t, r.hear(now))
			r.is(addrA, true)
			ok(t, r.Ready())
			stored, err := r.store.group("orders")
			ok(t, err)
			got := fmt.Sprintln(clients.open, stored.Current.Generation, g.last.feedEra, stored.Site.Role, TakesWrites(r.Proxy, "") == nil)
			if want := fmt.Sprintln(step.closings, step.reign, step.reign, step.role, now.Site.Writes()); got != want {
				t.Errorf("generation %d: %swant %s", step.generation, got, want)
			}
		}
	})
}

func TestReaderHurriesOneHeartbeat(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		g, err := r.Proxy.group("orders")
		ok(t, err)
		g.askForFeed()
		for i, want := range []bool{true, false} {
			if got := r.heartbeat(1, api.StatusUp).ClientsWait; got != want {
				t.Errorf("heartbeat %d after a reader's question: ClientsWait is %v", i+1, got)
			}
		}
	})
}
