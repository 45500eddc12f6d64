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

func TestStandbysFailoverInterruptsNoWrite(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail")
		r.store.Must(&fsm.RaiseFeatureLevel{Level: 22})
		r.store.Must(&fsm.ChangeSite{Group: "orders", To: fsm.Site{Role: fsm.SiteStandby}})
		r.lead()
		r.show(time.Second)
		r.failOver()
		r.show(2*time.Second, on(0, finding.ServerDown))
		got := fmt.Sprint(r.want("mail", "began", "orders (standby): failover", "read-only standby"))
		if strings.Contains(got, "interrupted") || strings.Contains(got, "writable") {
			t.Error(got)
		}
	})
}
