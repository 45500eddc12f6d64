package agent

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// has makes the replica one that has received up to gtid, over a thread in that state.
func (r *rig) has(gtid, thread string) {
	r.db.set(func() {
		source := *r.db.state.Replication
		source.GtidIOPos, source.IORunning = gtid, thread
		source.Heartbeats++
		r.db.state.Replication = &source
	})
}

// follows is an open grant of another primary, in a reign.
func follows(committed, reign uint64) api.Grant {
	g := grant(stamp(committed, api.StepIdle), committed, primary, true)
	g.Reign = reign
	return g
}

func (r *rig) wantHighWater(want string) {
	r.t.Helper()
	if beat := r.heartbeat(1); beat.HighWater != want {
		r.t.Errorf("the heartbeat says that it received up to %q, want %q", beat.HighWater, want)
	}
}

// R27: what a replica received is remembered, whatever becomes of its relay log and of its agent.
func TestReceivedIsRemembered(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		hear := func(g api.Grant, gtid, thread string) {
			t.Helper()
			r.has(gtid, thread)
			ok(t, r.hear(g))
		}
		hear(follows(3, 30), "0-1-18", "Yes")
		hear(follows(3, 30), "0-1-20", "Yes")
		r.wantHighWater("0-1-20")
		hear(follows(3, 30), "0-1-20", "Connecting") // the primary is gone
		hear(follows(3, 30), "0-1-5", "Connecting")  // somebody has restarted replication
		r.wantHighWater("0-1-20")
		r = r.restart()
		r.lend()
		r.wantHighWater("0-1-20")

		// Another reign begins with what its primary has.
		hear(follows(4, 40), "0-1-21", "Yes")
		hear(follows(4, 40), "0-1-21", "Yes")
		r.wantHighWater("0-1-21")
	})
}

// R27: a primary whose history was deleted has nothing of what its replica still names.
func TestReceivedBeforeTheReign(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		hear := func(reign uint64, gtid, want string) {
			t.Helper()
			for range 2 { // the look that follows the adoption
				r.has(gtid, "Yes")
				g := follows(3, reign)
				g.Position = gtid
				ok(t, r.hear(g))
			}
			r.wantHighWater(want)
		}
		hear(30, "0-1-20,7-1-9", "0-1-20,7-1-9")
		hear(40, "0-1-20,7-1-9", "")
		if n := r.db.called("StopReceiving"); n != 1 {
			t.Errorf("it left the connection %d times, want once: only a new one shows whether the primary has that", n)
		}
		hear(40, "0-1-21,7-1-9", "0-1-21") // only domain 7 was deleted
		r = r.restart()
		r.lend()
		hear(40, "0-1-21,7-1-9", "0-1-21")
	})
}

// R27: a replica that is at work needs nobody.
func TestApplyingIsNoAlarm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for _, working := range []bool{true, false} {
			r := newLeased(t, replica())
			r.has("0-1-20", "No")
			r.db.set(func() { r.db.fail["Follow"] = &mysql.PositionTimeoutError{Want: "0-1-20", Working: working} })
			if err := r.hear(follows(3, 30)); err == nil {
				t.Error("it follows")
			}
			if alarm := r.heartbeat(1).Alarm; (alarm == "") != working {
				t.Errorf("working %v: the alarm is %q", working, alarm)
			}
		}
	})
}

// R27: an agent without a memory says so, until its server has all that the living primary has.
func TestForgottenUntilCaughtUp(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		g := follows(3, 30)
		for _, step := range []struct {
			primary, received, thread string
			forgot                    bool
		}{
			{"", "0-1-20", "Yes", true},
			{"0-1-21", "0-1-20", "Yes", true},
			{"0-1-21", "0-1-21", "Connecting", true},
			{"0-1-21", "0-1-21", "Yes", false},
			{"", "0-1-21", "No", false},
		} {
			g.Position = step.primary
			r.has(step.received, step.thread)
			ok(t, r.hear(g))
			if beat := r.heartbeat(1); beat.Forgot != step.forgot {
				t.Errorf("%+v: forgot is %v", step, beat.Forgot)
			}
		}
		if next := r.restart(); next.heartbeat(1).Forgot {
			t.Error("it forgot with its restart")
		}
	})
}

// R27: a replica that is told to stop has on the disk what it received, before its relay log is touched.
func TestReceivedIsOnDiskBeforeItStops(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		for range 2 {
			r.has("0-1-20", "Yes")
			ok(t, r.hear(follows(3, 30)))
		}
		r.db.set(func() { r.db.fail["StopReceiving"] = mysql.ErrUnreachable })
		_, err := r.give(stamp(4, api.StepCatchingUp), api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: api.Datasource{Address: primary}})
		refused(t, err, api.MySQLUnreachable)
		r.restart().wantHighWater("0-1-20")
	})
}

// R27: a position that cannot be read is an alarm, and lowers no mark.
func TestUnreadableReceivedIsAnAlarm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		for _, step := range []struct{ received, alarm string }{
			{"0-1-20", ""},
			{"0-1-20", ""},
			{"no position", "its received position cannot be read"},
			{"3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5", "GTIDs of different kinds"},
			{"0-1-20", ""},
		} {
			r.has(step.received, "Yes")
			ok(t, r.hear(follows(3, 30)))
			r.alarmed(step.alarm)
		}
		r.wantHighWater("0-1-20")
	})
}
