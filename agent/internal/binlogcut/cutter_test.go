package binlogcut

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// R45: only a committed lossless failover leads to a cut, and only a possible cut delays a start. The new primary never answers here.
func TestStartWaitsOnlyForACut(t *testing.T) {
	const poll = 100 * time.Millisecond
	for name, c := range map[string]struct {
		change  func(*rolestate.Memory, *api.Grant)
		delay   time.Duration
		asks    bool
		refusal error
	}{
		"replaced":             {change: func(*rolestate.Memory, *api.Grant) {}, delay: patience, asks: true},
		"still the primary":    {change: func(m *rolestate.Memory, _ *api.Grant) { m.Role = rolestate.RolePrimary }},
		"only fenced":          {change: func(m *rolestate.Memory, _ *api.Grant) { m.Lent = 2 }},
		"an outdated grant":    {change: func(_ *rolestate.Memory, g *api.Grant) { g.Committed, g.Replaced = 1, nil }, delay: patience},
		"an older keeper":      {change: func(_ *rolestate.Memory, g *api.Grant) { g.Replaced = nil }, refusal: errNotLossless},
		"an earlier failover":  {change: func(_ *rolestate.Memory, g *api.Grant) { g.Replaced.Generation = 1 }, refusal: errNotLossless},
		"a server maintenance": {change: func(_ *rolestate.Memory, g *api.Grant) { g.Apart = api.ApartHandsOff }, refusal: errHandsOff},
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				now := health.Status{Dead: true, DiedAt: time.Now(), Memory: rolestate.Memory{Address: "a:3306", Role: rolestate.RoleNotPrimary, Committed: 2}}
				grant := api.Grant{Committed: 2, Primary: api.Datasource{Address: "b:3306"}, Replaced: &api.Replacement{Generation: 2}}
				c.change(&now.Memory, &grant)
				dir, log, asked := t.TempDir(), hclog.NewNullLogger(), false
				cutter := New(Config{
					Dir: dir, Record: openRecord(dir), Journal: OpenJournal(dir, log), Log: log,
					Status: func() health.Status { return now }, Grants: func() []api.Grant { return []api.Grant{grant} },
					SourceState: func(context.Context, mysql.Source) (string, error) { asked = true; return "", mysql.ErrUnreachable },
				})
				primaryAt("").by(cutter.Record)
				if err := cutter.attempt(t.Context(), now); asked != c.asks || (err != nil) != asked {
					t.Errorf("asked the primary: %v, %v", asked, err)
				}
				for cutter.MayStart() != nil && time.Since(now.DiedAt) < time.Minute {
					wait.Sleep(t.Context(), poll)
				}
				if delay := time.Since(now.DiedAt); delay != c.delay {
					t.Errorf("the start has waited %v, want %v", delay, c.delay)
				}
				var want entry
				if c.refusal != nil {
					want = entry{Outcome: refused, Untold: c.refusal.Error()}
				}
				if got := cutter.Journal.get(); got != want {
					t.Errorf("the journal has %+v, want %+v", got, want)
				}
				if err := cutter.attempt(t.Context(), now); c.asks && (err != nil || cutter.Journal.get().Outcome != refused) {
					t.Errorf("no event says that the primary did not answer: %v", err)
				}
			})
		})
	}
}
