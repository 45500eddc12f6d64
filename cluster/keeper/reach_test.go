package keeper

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestReach: who does not get through to a server that runs is named, and refuses a planned switch to it.
func TestReach(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		f.beating()
		refused := func(rule string) bool {
			var dry api.SwitchDryRunAnswer
			f.must(api.SwitchDryRun, api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Reason: "r"}, &dry)
			return !dry.Would && strings.Contains(dry.Error, rule)
		}
		const unknown = "the name does not resolve there"
		p := f.proxies[0]
		p.on(api.ProxyVoteFetch, says(api.ProxyVote{HostGroup: "orders", FromIndex: 0, ToIndex: 1})) // it does not reach the candidate
		p.set(func(p *actor) { p.noLogin = map[string]string{db1: unknown} })
		eventually(t, "the proxy is named", func() bool {
			return strings.Contains(f.problems(), "server "+db1+" of host group orders: the probes of proxies cannot log in from p1: "+unknown) && refused(ruleReached)
		})
		p.set(func(p *actor) {
			p.noLogin = map[string]string{db1: "1203 User zero_probe already has more than 'max_user_connections' active connections"}
		})
		eventually(t, "the remedy for a limit", func() bool {
			return strings.Contains(f.finds("probe-refused", db1, api.SeverityCritical).Remedy, "MAX_USER_CONNECTIONS")
		})
		p.set(func(p *actor) { p.noLogin = map[string]string{db0: unknown, db1: unknown} })
		eventually(t, "a wrong account for the probes refuses nothing", func() bool { return !refused(ruleReached) })
		p.set(func(p *actor) { p.noLogin = nil })
		cut := func(on bool) {
			for _, p := range f.proxies {
				p.set(func(p *actor) { p.failing = on })
			}
		}
		cut(true)
		eventually(t, "what to do is said when no proxy gets through", func() bool {
			return strings.Contains(f.problems(), "no proxy gets through to its primary, which lives")
		})
		cut(false)

		follows := func(refusing ...int) {
			for i, a := range f.agents {
				a.set(func(a *actor) {
					a.says = func(b *api.AgentHeartbeatRequest) {
						for _, r := range refusing {
							if r == i {
								b.NoFollow = map[string]string{db1: unknown}
							}
						}
					}
				})
			}
		}
		follows(2)
		eventually(t, "the replica is named", func() bool {
			return strings.Contains(f.problems(), "server "+db1+" of host group orders: replication from it could not be set up on "+db2+": "+unknown) && !refused(ruleFollowed)
		})
		follows(0, 2)
		eventually(t, "nobody could acknowledge", func() bool { return refused(ruleFollowed) })
		follows()
		eventually(t, "nothing needs a look", func() bool {
			return !strings.Contains(f.problems(), unknown) && f.state().Group("orders").Step == fsm.StepIdle
		})
	})
}
