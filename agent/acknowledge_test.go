package agent

import (
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// acknowledging is a replica that does, and has done so for long.
func acknowledging(t *testing.T) (*rig, mysql.State, api.Grant) {
	t.Helper()
	s := replica()
	s.Replication.GtidIOPos, s.SemiSync.ReplicaEnabled, s.SemiSync.ReplicaActive = "0-1-5", true, true
	r := newLeased(t, s)
	g := replicaSays(true)
	r.keep(1, g)
	r.granted(g)
	r.semiSync.AcknowledgeAgain(t.Context(), []api.Grant{g}, s)
	r.later(time.Minute)
	return r, s, g
}

// TestAcknowledgesAgain (R19, R20): who receives and acknowledges, is named, and was not stopped; and
// only with the role lock.
func TestAcknowledgesAgain(t *testing.T) {
	tests := []struct {
		name   string
		change func(r *rig, s *mysql.State, g *api.Grant)
		asked  bool
		acked  bool
	}{
		{"a replica", func(*rig, *mysql.State, *api.Grant) {}, true, true},
		{"not named", func(_ *rig, _ *mysql.State, g *api.Grant) { g.Acknowledge = false }, false, false},
		{"not named in the memory", func(r *rig, _ *mysql.State, _ *api.Grant) {
			r.amend(func(m *rolestate.Memory) { m.Acks = false })
		}, false, false},
		{"stopped by an order", func(r *rig, _ *mysql.State, g *api.Grant) {
			r.amend(func(m *rolestate.Memory) { m.Stopped = g.Stamp.Generation })
			g.Stamp.Step = api.StepFencing
		}, false, false},
		{"an old grant", func(r *rig, _ *mysql.State, g *api.Grant) {
			r.amend(func(m *rolestate.Memory) { m.Stamp.Generation = 9 })
		}, false, false},
		{"another source", func(_ *rig, s *mysql.State, _ *api.Grant) { s.Replication = replicating(other) }, false, false},
		{"not receiving", func(_ *rig, s *mysql.State, _ *api.Grant) { s.Replication.IORunning = "Connecting" }, false, false},
		{"not acknowledging", func(_ *rig, s *mysql.State, _ *api.Grant) { s.SemiSync.ReplicaActive = false }, false, false},
		{"a primary", func(_ *rig, s *mysql.State, _ *api.Grant) { s.Replication = nil }, false, false},
		{"an order runs", func(r *rig, _ *mysql.State, _ *api.Grant) {
			_, release, _ := r.roleLock.Try(r.t.Context())
			r.t.Cleanup(release)
		}, true, false},
		{"not named meanwhile", func(r *rig, _ *mysql.State, _ *api.Grant) {
			r.granted(replicaSays(false)) // the newest answer
		}, true, false},
	}
	for _, tt := range tests {
		simnet.Run(t, tt.name, func(t *testing.T) {
			r, s, g := acknowledging(t)
			tt.change(r, &s, &g)
			r.semiSync.AcknowledgeAgain(t.Context(), []api.Grant{g}, s)
			r.semiSync.Wait()
			if n := r.db.called("AcknowledgeReceived"); (n == 1) != tt.asked {
				t.Errorf("asked %d times", n)
			}
			if n := r.db.called("acknowledged"); (n == 1) != tt.acked {
				t.Errorf("acknowledged %d times", n)
			}
			if _, release, free := r.roleLock.Try(t.Context()); tt.name != "an order runs" && !free {
				t.Error("the role lock was not released")
			} else if free {
				release()
			}
		})
	}
}

// TestAcknowledgingWaitsForNobody: a source that hangs delays no look, and only one question
// is under way.
func TestAcknowledgingWaitsForNobody(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, s, g := acknowledging(t)
		r.db.set(func() { r.db.hang["AcknowledgeReceived"] = true })
		for range 3 {
			r.semiSync.AcknowledgeAgain(t.Context(), []api.Grant{g}, s)
			r.later(time.Hour)
		}
		eventually(t, "it asks", func() bool { return r.db.called("AcknowledgeReceived") == 1 })
		if _, release, free := r.roleLock.Try(t.Context()); !free {
			t.Error("it holds the role lock while it asks")
		} else {
			release()
		}
		r.db.set(func() {
			r.db.hang["AcknowledgeReceived"] = false
			r.db.fail["AcknowledgeReceived"] = errors.New("refused")
		})
	})
}

// TestRealLostAcknowledgements: all replicas reconnect under load, on real servers; the commits
// whose acknowledgements were lost, and those behind them, go on.
func TestRealLostAcknowledgements(t *testing.T) {
	nodes := fleet(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	for _, n := range nodes {
		n.named(stamp(0, api.StepIdle), 0, a, true)
		if n != a {
			n.replicate(t, a)
		}
		n.run(n.keeper)
	}
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	a.awaitAcknowledgers(t, 2)
	a.open(t)
	w := a.write(t)
	for range 3 {
		for _, n := range []*node{b, c} { // what they receive until an agent turns them on again is acknowledged by nobody
			n.exec(t, "SET GLOBAL rpl_semi_sync_slave_enabled=0; STOP SLAVE IO_THREAD; START SLAVE IO_THREAD")
		}
		begun, had := time.Now(), w.count()
		for _, n := range []*node{b, c} {
			eventually(t, "it acknowledges again", func() bool {
				return n.value(t, "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Rpl_semi_sync_slave_status'") == "ON"
			})
		}
		back := time.Now()
		eventually(t, "writes go on", func() bool { return w.count() > had+50 })
		t.Logf("replicas acknowledge again after %v, writes go on %v later", back.Sub(begun).Round(time.Millisecond), time.Since(back).Round(time.Millisecond))
	}
	a.mariadb.Kill() // ends the writers
	w.all.Wait()
}
