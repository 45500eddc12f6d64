package notify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/finding"
)

func failedOverStandby(t *testing.T, kinds ...string) *rig {
	r := newRig(t, kinds...)
	r.store.Must(&fsm.RaiseFeatureLevel{Level: 22})
	r.store.Must(&fsm.ChangeSite{Group: "orders", To: fsm.Site{Role: fsm.SiteStandby}})
	r.lead()
	r.show(time.Second)
	r.failOver()
	r.show(2*time.Minute, on(0, finding.ServerDown))
	return r
}

func TestStandbysFailoverIsAWarning(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := failedOverStandby(t, "mail", "pagerduty")
		m := r.want("mail", "began", "orders (standby): degraded, failover", "read-only standby")[0]
		if got := fmt.Sprint(m); m.Urgent || strings.Contains(got, "interrupted") || strings.Contains(got, "writable") {
			t.Error(got)
		}
		r.show(2 * time.Minute)
		r.want("mail", "began over", "orders (standby): well")
		r.want("pagerduty", "")
		r.crash(2)
		r.show(10 * time.Second)
		r.want("mail", "began over began", "orders (standby): db3 has crashed")
	})
}

func TestWhatAStandbyTellsAPager(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := failedOverStandby(t, "pagerduty")
		r.want("pagerduty", "")
		if rows := fsm.Incidents(r.store.State()); threadOf(rows, "orders", true).told == 0 {
			t.Errorf("the failover would be news after a promotion: %v", rows)
		}
		down := on(1, finding.PrimaryDown)
		down.StopsWrites = false
		r.show(20*time.Second, down)
		r.want("pagerduty", "began", "orders (standby): degraded, primary down")
		r.show(20*time.Second, down, finding.KeeperDisk.About("k1", "full"))
		r.want("pagerduty", "began began", "keeper disk (k1), at the standby of orders")
	})
}

func TestReturningSitePagesOnce(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "pagerduty")
		r.store.State().Group("orders").Site.Role = fsm.SiteFrozen
		r.lead()
		frozen, down := finding.SiteFrozen.About("orders", "frozen"), on(0, finding.PrimaryDown)
		frozen.Group, down.StopsWrites = "orders", false
		r.show(2*time.Minute, frozen, down, on(1, finding.ServerDown))
		r.want("pagerduty", "began", "site frozen")
	})
}
