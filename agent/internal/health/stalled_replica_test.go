package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestNoFailoverAdviceForAReplica(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, on := range []string{mysql.WaitsForRoom, mysql.WaitsForDisk} {
		for _, r := range []*mysql.Replication{nil, {}} {
			s := Server{cfg: Config{Now: func() time.Time { return now }}, alarms: NewAlarms("db:3306", hclog.NewNullLogger())}
			s.state.Replication, s.still = r, commitStall{since: now.Add(-hangsAfter), last: now, looks: muteLooks, on: on}
			s.checkStandstill()
			if said := fmt.Sprint(s.alarms.findings()); !strings.Contains(said, "stand still") || strings.Contains(said, "fail") != (r == nil) {
				t.Errorf("replica %t: %s", r != nil, said)
			}
		}
	}
}
