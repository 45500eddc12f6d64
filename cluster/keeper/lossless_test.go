package keeper

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

const replayUser = "users:\n  - name: app\n    password: ${env:APP}\n    host_group: orders\n    replay: true\n"

// lossless returns the name of the history in a proxy's next grant.
func (a *actor) lossless() string {
	a.era()
	return only(a.f.t, a.beat()).Confirmed.Lossless
}

func TestLosslessInGrants(t *testing.T) {
	for policy, kept := range map[string]bool{api.PolicyLossless: true, api.PolicyAvailable: false} {
		withConfirmations(t, policy, plainDocument+replayUser, func(t *testing.T, f *rig) {
			before := f.proxies[0].lossless()
			f.agents[0].set(func(a *actor) { a.dead = true })
			f.agents[0].beat()
			wantStates(t, f.ended(f.failOver(api.AnyIndex, policy)), wayDone...)
			if after := f.proxies[0].lossless(); before == "" || after == "" || (after == before) != kept {
				t.Errorf("%q became %q", before, after)
			}
		})
	}
	withConfirmations(t, "a complete restart", plainDocument+replayUser, func(t *testing.T, f *rig) {
		if before := f.proxies[0].lossless(); !f.restartsPrimary() || f.proxies[0].lossless() != before {
			t.Error("the primary stays closed, or the history has ended")
		}
	})
}

// A replica is silent and a proxy unchecked. The second such restart adds no finding, but must end the history too.
func TestEachDoubtfulRestartEndsLossless(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument+replayUser, tuning{config: func(c *Config) { c.Lease = 2 * time.Second }})
		f.recordsReceived()
		f.agents[2].stop()
		for _, started := range []int64{7, 8} {
			before := f.proxies[0].lossless()
			f.agents[0].set(func(a *actor) {
				a.readOnly, a.says = true, func(b *api.AgentHeartbeatRequest) {
					b.Source, b.Started, b.UptimeS, b.Restart = "", started, 1, &api.Restart{AtStart: "0-1-99", Before: "0-1-99", SyncBinlog: true}
				}
			})
			eventually(t, "the primary opens", func() bool {
				return only(t, f.agents[0].beat()).Open
			})
			if f.proxies[0].lossless() == before {
				t.Errorf("the history outlasts the start at %d", started)
			}
		}
	})
}

func TestReplayImpossible(t *testing.T) {
	withConfirmations(t, "old proxies and a filter", plainDocument+replayUser, func(t *testing.T, f *rig) {
		f.problem("these proxies are too old for it: p1")
		f.agents[0].set(func(a *actor) {
			a.says = func(b *api.AgentHeartbeatRequest) {
				b.Clients = &api.ClientView{Filters: map[string]string{"binlog_do_db": "shop"}}
			}
		})
		f.agents[0].beat()
		f.problem("binlog_do_db leaves zero_markers out on " + db0)
		if name := f.proxies[0].lossless(); name != "" {
			t.Errorf("a primary that logs no markers has the history %q", name)
		}
		f.push(api.ConfigPushRequest{Content: document(db0+", "+db1+", "+db2, "", "  policy: available") + replayUser})
		f.problem("its policy is available")
		f.push(api.ConfigPushRequest{Content: document(db0, "", "") + replayUser})
		f.problem("its commits wait for no replica")
		f.push(api.ConfigPushRequest{Content: plainDocument + strings.Replace(replayUser, "true", "false", 1)})
		f.lacksProblem("replay cannot work")
	})
}

func TestAFilteredBinaryLogIsNotLossless(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, _ := apartWorld(t)
		f.agents[0].set(func(a *actor) {
			a.says = func(b *api.AgentHeartbeatRequest) {
				b.SemiSync.Source, b.Clients = true, &api.ClientView{Filters: map[string]string{"binlog_ignore_db": "app"}}
			}
		})
		f.agents[0].beat()
		var view api.ClusterViewAnswer
		f.must(api.ClusterView, struct{}{}, &view)
		if p := view.Groups[0].Protections[1]; p.Name != "lossless" || p.Why != "its binary log is filtered" {
			t.Errorf("%+v", p)
		}
	})
}
