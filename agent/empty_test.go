package agent

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// R42: the agent keeps an empty server out by itself, even if the keepers grant it everything.
func TestEmptyServerTakesNoPart(t *testing.T) {
	for _, remembered := range []string{"", rolestate.RolePrimary, rolestate.RoleNotPrimary} {
		simnet.Bubble(t, func(t *testing.T) {
			r := newLeased(t, mysql.State{Address: own, Reachable: true, Identity: "7", ReadOnly: true, Empty: true, GTIDBinlogState: "0-7-1"})
			r.amend(func(m *rolestate.Memory) { m.Role, m.Forgot = remembered, remembered == "" })
			for _, leads := range []string{primary, own} {
				g := grant(stamp(1, api.StepIdle), 1, leads, true)
				g.ReplicaSet, g.ReplicaVersion = []string{other}, 5
				r.granted(g)
				ok(t, r.hear(g))
			}
			if beat := r.heartbeat(1); !beat.Empty || !r.memory.Get().Forgot || beat.Unfit == "" || beat.Tasks.Rebuild == "" || beat.ReplicaVersion != 0 {
				t.Errorf("the heartbeat: %+v", beat)
			}
			order := func(_ api.AgentState, err error) error { return err }
			_, _, archived := r.Group()
			_, _, copied := r.Lend(t.Context())
			for what, err := range map[string]error{
				"open": r.permit.Holds(), "archive": archived, "copy": copied, "back up": r.Unfiltered(t.Context()), "ready": IsMember(r.Agent),
				"read":    r.ServesReads(-1),
				"promise": r.restarts.ReceivedNoMore(t.Context(), &api.Restart{AtStart: "0-1-5", SyncBinlog: true}),
				"prepare": order(r.prepare(2)),
				"fence":   order(r.fence(2)),
				"stop":    order(r.give(stamp(2, api.StepCatchingUp), api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders"})),
				"follow":  order(r.follow(stamp(2, api.StepPromoting), primary)),
				"restore": order(r.restore(2)),
			} {
				if err == nil || !strings.Contains(err.Error(), "is empty") {
					t.Errorf("%s: %v", what, err)
				}
			}
			r.did()
		})
	}
}

// R42: an agent that remembers the primary's role asks for no promises once its server is empty.
func TestEmptyPrimaryEndsFailsafe(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := newTrio(t)
		g.start()
		g.keepersGone(true)
		eventually(t, "failsafe holds", g.holds)
		db := g.agents[0].db
		db.set(func() { db.state.Empty = true })
		eventually(t, "failsafe ends", func() bool { return !g.holds() })
	})
}

// emptySource is a replica whose source has no transactions.
type emptySource struct{ *fakeDatabase }

func (emptySource) SourceState(context.Context, mysql.Source) (string, error) { return "", nil }

// R42: a replica that has reconnected to an empty server stops hearing it, and stays a candidate.
func TestReplicaLeavesEmptySource(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := replica()
		s.Replication.SourceServerID = 7
		r := newLeased(t, s, func(c *Config) { c.Database = emptySource{c.Database.(*fakeDatabase)} })
		g := grant(stamp(1, api.StepIdle), 1, primary, true)
		g.Primary.ServerID = "1"
		ok(t, errors.Join(r.hear(g), r.hear(g)))
		if beat := r.heartbeat(1); beat.Receiving || beat.Unfit != "" || !strings.Contains(beat.Alarm, "an empty server") {
			t.Errorf("receiving %v, unfit %q, alarm %q", beat.Receiving, beat.Unfit, beat.Alarm)
		}
		r.did("StopReceiving", "Reach")
	})
}
