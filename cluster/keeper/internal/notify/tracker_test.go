package notify

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestCrashedPrimaryIsOneIncident(t *testing.T) {
	for down, want := range map[time.Duration]struct{ mails, pages string }{
		time.Second / 2: {"began", "began over"},
		7 * time.Second: {"began changed", "began began over over"},
	} {
		simnet.Bubble(t, func(t *testing.T) {
			r := newRig(t, "mail", "pagerduty")
			_, stop := r.lead()
			r.crash(0)
			r.show(down, on(0, finding.PrimaryDown))
			stop()
			r.failOver()
			_, stop = r.lead()
			r.show(2*time.Second, on(0, finding.ServerDown))
			r.want("mail", want.mails, "orders: degraded", "failover from db1 to db2")
			stop()
			_, stop = r.lead()
			r.show(20 * time.Second) // the new leader knows nothing yet
			r.show(20*time.Second, on(0, finding.ServerDown))
			r.show(3 * time.Second)
			r.show(2*time.Minute, on(0, finding.ReplicaLag))
			r.want("mail", want.mails)
			r.show(time.Minute, on(0, finding.CrashUncompared))
			stop()
			r.show(remembered)
			r.lead()
			r.show(time.Minute)
			r.want("mail", want.mails+" over", "orders: well", "took 2m", "db2 is writable, and 2 of 3 proxies")
			if got := r.want("pagerduty", want.pages); len(openAlerts(got)) > 0 {
				t.Errorf("the end is for another incident: %+v", got)
			}
			if state := r.store.State(); len(fsm.Incidents(state))+len(fsm.Messages(state)) > 0 {
				t.Error("the incident is not forgotten")
			}
		})
	}
}

func TestBriefCrashIsAWarning(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail", "pagerduty")
		_, stop := r.lead()
		r.show(time.Minute)
		r.crash(2)
		r.show(8*time.Second, on(2, finding.ServerDown))
		r.show(2 * time.Second)
		r.want("mail", "began", "db3 has crashed", "signal KILL")
		r.show(2 * time.Minute)
		stop()
		r.lead()
		r.show(2 * time.Minute)
		r.want("mail", "began over")
		r.want("pagerduty", "")
	})
}

func TestRebuildThatDiscardsWritesNamesTheirCopy(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail", "pagerduty")
		_, stop := r.lead()
		clone := func(id, saved string) {
			r.locked(func() { r.tasks = []api.TaskReport{{ID: id, Kind: api.TaskClone, State: api.TaskDone, Saved: saved}} })
			r.store.Must(&fsm.RecordTask{
				Group: "orders", Key: fsm.TaskKey{Address: envtest.Servers[2], Kind: fsm.TaskClone, ID: id}, Reported: true, Outcome: fsm.Outcome{State: fsm.TaskDone},
			})
			r.show(2 * time.Second)
		}
		clone("routine", "")
		r.want("mail", "")
		clone("errant", "/var/lib/zero/agent/errant/0-3-7")
		r.want("mail", "began", "db3 has discarded writes", "/var/lib/zero/agent/errant/0-3-7")
		r.show(2 * time.Minute)
		stop()
		r.lead()
		r.show(2 * time.Hour)
		r.want("mail", "began over")
		r.want("pagerduty", "")
	})
}

func TestEachChangeOfStateIsSent(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail", "pagerduty")
		r.lead()
		r.show(2*time.Minute, on(1, finding.ReplicaLag))
		r.want("mail", "began", "server db2 has replica-lag")
		r.want("pagerduty", "")
		r.show(time.Minute, on(1, finding.ServerDown))
		r.show(time.Minute, on(1, finding.PrimaryDown))
		r.want("mail", "began worse worse", "orders: no writes, primary down", "NO WRITES")
		r.show(15*time.Second, on(1, finding.ServerDown))
		r.want("mail", "began worse worse changed", "orders: degraded, takes writes again, server down (db2)")
		r.show(6*time.Second, on(1, finding.PrimaryDown))
		r.want("pagerduty", "began began changed began", "no writes")
		r.show(15*time.Second, on(1, finding.ServerDown))
		r.show(2*time.Minute, on(1, finding.ServerDown), on(2, finding.ReplicaLag))
		r.want("mail", "began worse worse changed worse changed worse", "orders: degraded, replica lag (db3)")
		r.show(15 * time.Second)
		r.want("pagerduty", "began began changed began changed over over over")
	})
}

func TestOldWarningMasksNothingOnItsHost(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail", "pagerduty")
		r.lead()
		old, lag := on(1, finding.ProxyDown), on(1, finding.ReplicaLag)
		r.show(unrelatedAfter+time.Minute, old)
		lag.Since, lag.Consequence = time.Now(), true
		r.show(2*time.Minute, old, lag)
		r.want("mail", "began worse", "replica lag (db2)")
		r.show(time.Minute, on(1, finding.ServerDown), lag)
		r.show(easesAfter+time.Minute, old)
		r.want("pagerduty", "began changed")
		r.want("mail", "began worse worse changed", "orders: degraded, proxy down")
	})
}

func TestBlipsAndFlapping(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail")
		r.lead()
		flap := func(present, absent time.Duration) {
			for range 8 {
				r.show(present, apart(1, finding.SettingUnsafe))
				r.show(absent, on(1, finding.HandsOff))
			}
		}
		flap(10*time.Second, 15*time.Second)
		r.want("mail", "")
		flap(20*time.Second, 40*time.Second)
		r.want("mail", "began over began")
		r.show(flappingEndsAfter)
		r.want("mail", "began over began over")
	})
}

func TestUnknownIsNotOver(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail")
		r.lead()
		f := on(1, finding.ReplicationBroken)
		r.show(time.Minute, f)
		f.Severity, f.Unannounced, f.Deadline = api.SeverityNote, f.Severity, time.Now().Add(time.Hour)
		r.show(time.Minute, f)
		r.locked(func() { r.silent = true })
		r.show(time.Minute)
		r.want("mail", "began")
		r.locked(func() { r.silent = false })
		r.show(time.Minute)
		r.want("mail", "began over")
	})
}

func TestNewReceiverGetsOnlyWhatIsOpen(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "ping")
		m, _ := r.lead()
		r.failOver()
		r.show(time.Minute, on(2, finding.ServerDown))
		if why := m.Untold(r.store.State(), "shop"); why != "no receiver" {
			t.Errorf("with only a ping: %q", why)
		}
		r.configure("mail")
		time.Sleep(5 * time.Second)
		r.configure("mail", "slack")
		time.Sleep(5 * time.Second)
		r.want("mail", "began", "db3")
		r.want("slack", "began", "db3")
	})
}

func TestHungReceiverDelaysNoOther(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail", "slack")
		r.hung = "mail"
		m, _ := r.lead()
		r.show(7*time.Second, on(0, finding.PrimaryDown))
		r.want("slack", "began")
		r.show(time.Minute)
		if got := m.Findings(r.store.State()); len(got) != 1 || got[0].Subject != "mail" {
			t.Errorf("findings %+v", got)
		}
		r.locked(func() { r.hung = "" })
		r.show(2 * time.Minute)
		r.want("mail", "began changed over") // a new leader is not sure of the end at once
		if got := m.Findings(r.store.State()); len(got) > 0 {
			t.Errorf("findings %+v", got)
		}
	})
}

func TestPingNeedsAMajority(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "ping")
		var deposed atomic.Bool
		r.store.Prove = func() error {
			if deposed.Load() {
				return errors.New("no majority")
			}
			return nil
		}
		_, stop := r.lead()
		r.show(150 * time.Second)
		deposed.Store(true)
		r.show(3 * time.Minute)
		stop()
		if n := len(r.got["ping"]); n != 3 {
			t.Errorf("%d pings, want 3", n)
		}
	})
}
