package keeper

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	kinds "github.com/zerokeeper/zero/transport/finding"
)

// TestDeadReplicaLeaves (R17, R20): one whose agent is lost leaves the record while the primary lives, when it is not
// connected any more and another one has all that it can have acknowledged, and not before. The failover then works
// with what is left.
func TestDeadReplicaLeaves(t *testing.T) {
	for name, content := range map[string]string{"in the configuration": autoDocument(""), "taken out of it": strings.Replace(autoDocument(""), ", "+db2, "", 1)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, autoDocument(""), tuning{waits: stepwise, config: func(c *Config) {
					short.config(c)
					c.HeartbeatInterval, c.LostAfter, c.RemoveAfter = 20*time.Millisecond, 2*time.Second, 4*time.Second
				}})
				silence := f.beating()
				silence(f.agents[2])
				f.agents[2].stop()
				if content != autoDocument("") {
					f.must(api.ConfigPush, api.ConfigPushRequest{Content: content}, nil)
				}
				f.replicaIs(db2, fsm.ReplicaLeaving)
				eventually(t, "the primary's agent is to look after it", func() bool {
					g := only(t, f.agents[0].beat())
					return len(g.Lost) == 1 && g.Lost[0] == api.Datasource{Address: db2, ServerID: "server-2"} && len(g.Full) == 0
				})
				stays := func(why string) {
					t.Helper()
					for range 20 {
						f.agents[0].beat()
						f.agents[1].beat()
					}
					if state := f.state().Group("orders").Replica(db2); state != fsm.ReplicaLeaving {
						t.Errorf("%s, and it is %q in the record", why, state)
					}
				}
				stays("its connection stands")
				if text := strings.Join(f.group().Detail.Obstacles, "; "); !strings.Contains(text, "the agent of the semi-sync replica "+db2+" is silent") {
					t.Errorf("obstacles: %s", text)
				}
				f.agents[0].set(func(a *actor) { a.absent = map[string]string{db2: "0-1-100"} })
				stays("nobody else has what it can have acknowledged")
				f.agents[1].set(func(a *actor) { a.received = "0-1-100" })
				f.replicaIs(db2, "")
				if list := f.group().Detail.Obstacles; len(list) != 0 {
					t.Errorf("obstacles: %v", list)
				}
				f.kill()
				eventually(t, "it fails over", func() bool { g := f.state().Group("orders"); return g.Writable == 1 && g.OpenSwitch == "" })
				if s := f.show(f.state().Group("orders").LastSwitch); s.MayBeLost != "" || len(s.Replicas) != 1 {
					t.Errorf("the failover: %+v", s)
				}
			})
		})
	}
}

// TestFullReplicaIsNamedToThePrimary while it still acknowledges, so that the primary's agent keeps it disconnected.
func TestFullReplicaIsNamedToThePrimary(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), tuning{waits: stepwise, config: short.config})
		f.beating()
		f.replicaIs(db2, fsm.ReplicaMember)
		f.agents[2].set(func(a *actor) {
			a.deaf = true // STOP SLAVE hangs
			a.says = func(b *api.AgentHeartbeatRequest) {
				b.Rehearsal = &api.Rehearsal{Findings: []api.Finding{kinds.AgentDisk.New("no room")}}
			}
		})
		f.replicaIs(db2, fsm.ReplicaLeaving)
		g := only(t, f.agents[0].beat())
		if len(g.Lost) != 1 || g.Lost[0].Address != db2 || !slices.Equal(g.Full, []string{db2}) {
			t.Errorf("lost: %v, full: %v", g.Lost, g.Full)
		}
	})
}
