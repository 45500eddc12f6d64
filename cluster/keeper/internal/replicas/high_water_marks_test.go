package replicas

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// R27: only a primary that ran all along, and whose position is known, has deleted its history. A crash has lost writes.
func TestOnlyDeletedHistoryBeginsAReign(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for name, test := range map[string]struct {
			logged string
			uptime int64
			want   bool
		}{
			"deleted":    {"0-1-3", 3600, true},
			"crashed":    {"0-1-3", 1, false},
			"unreadable": {"0-1", 3600, false},
		} {
			r, state, g := recorded(t, beats{db0: {Address: db0, Position: test.logged, UptimeS: test.uptime}})
			r.highestPositions.note(g, api.AgentHeartbeatRequest{Address: db0, Position: "0-1-200"})
			if got := r.viewRecord(state, g).historyDeleted(r.highestPositions.last(db0)); (got != nil) != test.want {
				t.Errorf("%s: the change is %+v", name, got)
			}
		}
	})
}
