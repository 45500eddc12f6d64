package agent

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestAnswersToBalancers(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		noLease := errors.New("no lease")
		asPrimary := func(s *health.Status) { s.State.ReadOnly, s.State.Replication = false, nil }
		tests := []struct {
			name          string
			change        func(*health.Status)
			lease         error
			writes, reads string // part of the reason; empty: served
		}{
			{"a replica", func(*health.Status) {}, noLease, "read-only", ""},
			{"a primary", asPrimary, nil, "", "no read-only replica"},
			{"writable without a lease", asPrimary, noLease, "no lease", "no read-only replica"},
			{"lag at the limit", func(s *health.Status) { s.State.Replication.SecondsBehind = 5 }, noLease, "read-only", ""},
			{"lag above it", func(s *health.Status) { s.State.Replication.SecondsBehind = 6 }, noLease, "read-only", "6s, above 5s"},
			{"unknown lag", func(s *health.Status) { s.State.Replication.SecondsBehind = -1 }, noLease, "read-only", "unknown"},
			{"half-open link", func(s *health.Status) { s.SourceHeardMS = 60_000 }, noLease, "read-only", "hears nothing"},
			{"another source", func(s *health.Status) { s.State.Replication.SourcePort = 1 }, noLease, "read-only", "the primary is"},
			{"errant", func(s *health.Status) { s.Unfit = "it is errant" }, noLease, "read-only", "errant"},
			{"stale probe", func(s *health.Status) { asPrimary(s); s.ProbedAt = s.ProbedAt.Add(-time.Hour) }, nil, "last answered", "last answered"},
			{"dead", func(s *health.Status) { asPrimary(s); s.Dead = true }, nil, "not running", "not running"},
		}
		for _, test := range tests {
			replication := &mysql.Replication{SourceHost: "db1", SourcePort: 3306, IORunning: "Yes", SQLRunning: "Yes"}
			now := health.Status{ProbedAt: time.Now(), State: mysql.State{Reachable: true, ReadOnly: true, Replication: replication}}
			test.change(&now)
			check := func(what string, err error, want string) {
				if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
					t.Errorf("%s, %s: %v, want %q", test.name, what, err, want)
				}
			}
			check("writes", servesWrites(now, test.lease, time.Minute), test.writes)
			check("reads", servesReads(now, "db1:3306", 5*time.Second, time.Minute), test.reads)
		}
	})
}
