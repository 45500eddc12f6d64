package agent

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// R29: a lease does not open a new server process. The keepers must name that process, and the next agent remembers that.
func TestRestartNeedsAdmission(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		state := fenced()
		state.Started, state.Uptime = 1000, 1
		r := newLeased(t, state)
		open := grant(stamp(1, api.StepIdle), 1, own, true)
		hear := func(a *api.Admission) {
			t.Helper()
			open.Admission = a
			r.granted(open)
			ok(t, r.hear(open))
		}
		hear(&api.Admission{})
		hear(&api.Admission{Started: 999})
		r.did()
		if r.heartbeat(1).Restart == nil {
			t.Error("the heartbeat asks for no admission")
		}
		_, err := r.restore(2)
		refused(t, err, api.NotReady)
		r.did()

		open.Stamp = stamp(2, api.StepIdle)
		hear(&api.Admission{Started: 1000})
		r.did("Promote")

		r = r.restart()
		r.db.set(func() { r.db.state.ReadOnly = true })
		hear(&api.Admission{})
		r.did("Promote", "Promote")

		r.db.set(func() { r.db.state.ReadOnly, r.db.state.Started = true, 2000 })
		hear(&api.Admission{Started: 1000})
		r.did("Promote", "Promote")
		hear(nil) // older keepers judge no restart
		r.did("Promote", "Promote", "Promote")
	})
}

// R29: a replica takes nothing from a primary that is behind, and follows again afterwards.
func TestReplicaLeavesAPrimaryThatIsBehind(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		g := grant(stamp(1, api.StepIdle), 1, primary, true)
		g.Admission = &api.Admission{Behind: true}
		for range 2 {
			ok(t, r.hear(g))
		}
		r.did("StopReceiving")
		g.Admission = &api.Admission{Started: 7}
		ok(t, r.hear(g))
		r.did("StopReceiving", "Follow")
	})
}

// R29: without keepers, the replicas compare a restarted primary with what they received.
func TestFailsafeComparesARestart(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := newTrio(t)
		g.start()
		g.keepersGone(true)
		eventually(t, "failsafe holds", g.holds)
		restarted, ahead := g.agents[0], g.agents[1]
		ahead.has("0-1-8", "Yes")
		eventually(t, "the replica's agent has seen that", func() bool { return ahead.heartbeat(1).HighWater == "0-1-8" })
		last := restarted.contact.Grants()[0]
		last.Admission = &api.Admission{}
		restarted.granted(last)
		startsAt := func(started int64, position string) {
			s := &restarted.db.state
			restarted.db.set(func() { s.Started, s.Uptime, s.GTIDBinlogPos, s.ReadOnly = started, 1, position, true })
		}
		startsAt(1000, "0-1-5")
		eventually(t, "failsafe ends", func() bool { return !g.holds() })
		if !restarted.server.State().ReadOnly {
			t.Error("the older copy is writable")
		}
		startsAt(2000, "0-1-8")
		eventually(t, "the whole copy opens", func() bool { s := restarted.server.State(); return s.Started == 2000 && !s.ReadOnly })
	})
}

// PositionAtStart takes the server as one without writes since its start.
func (d at) PositionAtStart(context.Context) (mysql.GTIDPos, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return mysql.ParseGTIDPos(d.state.GTIDBinlogPos)
}

func (at) SkipSequence(context.Context, mysql.GTIDPos) error { return errors.ErrUnsupported }

func (at) Crashed(context.Context) (bool, error) { return false, nil }

// R29: a stale redo.json is an alarm until the file is current, even if the server writes nothing more.
func TestUnwritableRedoIsAnAlarm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		state := writable()
		state.RedoFlushed, state.GTIDBinlogPos = 4000, "0-7-5"
		r := newLeased(t, state)
		mend := r.broken("redo.json")
		r.server.Check(t.Context())
		r.alarmed("cannot write redo.json")
		if unfit := r.heartbeat(1).Unfit; unfit != "" {
			t.Errorf("the server is unfit: %s", unfit)
		}
		mend()
		r.server.Check(t.Context())
		r.alarmed("")
		var stored replication.Redo
		if _, err := durable.ReadJSON(filepath.Join(r.dir, "redo.json"), &stored); err != nil || stored.Flushed != 4000 {
			t.Errorf("the file has %+v: %v", stored, err)
		}
	})
}
