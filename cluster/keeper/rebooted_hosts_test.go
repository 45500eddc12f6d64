package keeper

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// R36: which restarts of hosts hold an automatic failover back, and when a replica learns what it must catch up with.
func TestRebootedHosts(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		type host struct {
			bootedMS        int64
			crashed, forgot bool
		}
		const late = 3_600_000
		f := world(t, 1, plainDocument, steady)
		report := func(i int, h host) api.HeartbeatAnswer {
			f.agents[i].set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) {
					b.BootedMS, b.HostCrashed, b.Forgot = h.bootedMS, h.crashed, h.forgot
				}
			})
			return f.agents[i].beat()
		}
		for name, test := range map[string]struct {
			hosts  [3]host
			policy string
			want   api.Code
		}{
			"an ordinary crash":           {},
			"only the primary rebooted":   {hosts: [3]host{{bootedMS: 1}}},
			"only the replicas rebooted":  {hosts: [3]host{{}, {bootedMS: 1}, {bootedMS: 1}}},
			"a cold start":                {hosts: [3]host{{bootedMS: 1}, {bootedMS: 1}, {bootedMS: 1}}, want: api.PrimaryAlive},
			"the primary never starts":    {hosts: [3]host{{bootedMS: 1}, {bootedMS: late}, {bootedMS: late}}},
			"one replica lost power":      {hosts: [3]host{2: {late, true, true}}, want: api.MayLoseWrites},
			"it had synced its relay log": {hosts: [3]host{2: {late, true, false}}},
			"policy available":            {hosts: [3]host{2: {late, true, true}}, policy: api.PolicyAvailable},
		} {
			for i, h := range test.hosts {
				report(i, h)
			}
			g := *f.state().Group("orders")
			g.Settings.Policy = test.policy
			err := f.leader().keeper.Load().switches.Survey.AwaitsPrimary(&g)
			if code, _ := api.CodeOf(err); (err == nil) != (test.want == 0) || err != nil && code != test.want {
				t.Errorf("%s: %v, want code %d", name, err, test.want)
			}
		}
		report(0, host{})
		if got := report(1, host{1, true, true}).Grants[0].Position; got != "" {
			t.Errorf("the replica is to catch up with %s, which may be older than its crash", got)
		}
		if report(1, host{late, true, true}).Grants[0].Position == "" {
			t.Error("the replica never learns the primary's position")
		}
	})
}
