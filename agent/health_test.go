package agent

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	sqldriver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// hang is long enough for a silent server to be killed, and too short to seem a pause of the agent.
	hang = 6 * time.Second
	// muteLooks is how many failed checks make a server count as silent.
	muteLooks = 3
)

// TestHungServerIsReported: one that answers nothing is said to hang, and is killed
// at once when it has to be fenced. One that answers anything is not.
func TestHungServerIsReported(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		state error // what asking it brings
		greet error
		want  bool
	}{
		{"not even a greeting", mysql.ErrUnreachable, errors.New("i/o timeout"), true},
		{"it greets: overloaded", mysql.ErrUnreachable, nil, false},
	} {
		simnet.Run(t, test.name, func(t *testing.T) {
			k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
			r := newRig(t, fenced())
			r.run(k)
			eventually(t, "it is writable", func() bool { return !r.db.readOnly() })
			r.db.set(func() { r.db.fail["State"], r.db.fail["Greets"] = test.state, test.greet })
			looks := r.db.called("State")
			eventually(t, "it was looked at", func() bool { return r.db.called("State") > looks+2*muteLooks })
			if beat := r.heartbeat(1); beat.Dead || (beat.HungMS > 0) != test.want {
				t.Errorf("reported as dead: %v, as hung for %d ms", beat.Dead, beat.HungMS)
			}
			if !test.want {
				return
			}
			r.later(hang)
			eventually(t, "a person is told", func() bool { return strings.Contains(k.last().Alarm, "the server hangs") })
			answer, err := r.give(stamp(2, api.StepFencing), api.FenceDatasource, api.FenceDatasourceRequest{HostGroup: "orders", Primary: me(), BoundMS: 20_000, Kill: true})
			if err != nil || !answer.Dead || r.db.called("Kill") != 1 || r.db.called("Fence") != 0 {
				t.Errorf("fenced: %+v, %v; killed %d times, fenced %d times", answer, err, r.db.called("Kill"), r.db.called("Fence"))
			}
			if alarm := k.last().Alarm; r.db.called("Kill") == 1 {
				eventually(t, "the alarm is over ("+alarm+")", func() bool { return !strings.Contains(k.last().Alarm, "the server hangs") })
			}
		})
	}
}

// TestBypassIsReported: accounts that read_only does not stop are an alarm, also
// when nobody wants to switch (R26).
func TestBypassIsReported(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{}
		r := newRig(t, replica())
		r.db.bypass = []string{"'batch'@'%'", "'b'@'%'", "'c'@'%'", "'d'@'%'", "'e'@'%'", "'f'@'%'"}
		r.run(k)
		eventually(t, "a person is told", func() bool { return strings.Contains(k.last().Alarm, "read_only does not stop 'batch'@'%'") })
		if alarm := k.last().Alarm; !strings.Contains(alarm, ", …") || strings.Contains(alarm, "'f'") {
			t.Errorf("six accounts: %s", alarm)
		}
		if k.last().Unfit != "" {
			t.Errorf("it cannot become the primary: %s", k.last().Unfit)
		}
		looks := r.db.called("State")
		eventually(t, "some looks", func() bool { return r.db.called("State") > looks+5 })
		if n := r.db.called("Bypass"); n != 1 {
			t.Errorf("the accounts were read %d times", n)
		}
		r.db.set(func() { r.db.bypass = nil })
		r.later(time.Minute)
		eventually(t, "the alarm is over", func() bool { return k.last().Alarm == "" })
	})
}

// TestStandstillIsReported: the alarm names the session in the way; only what a lock does
// not explain is told to the keepers, and lets a failover's fence kill at once.
func TestStandstillIsReported(t *testing.T) {
	t.Parallel()
	for on, says := range map[string]string{mysql.WaitsForLock: "session 6 of backup", mysql.WaitsForRoom: "Make room there", mysql.WaitsForDisk: "does not write"} {
		simnet.Run(t, on, func(t *testing.T) {
			k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
			state := fenced()
			state.Commits = &mysql.Commits{List: []mysql.Commit{{Query: 1, For: on, Measured: true}}, Blockers: "session 6 of backup"}
			r := newRig(t, state)
			r.run(k)
			looks := r.db.called("State")
			eventually(t, "it was looked at", func() bool { return r.db.called("State") > looks+2*muteLooks })
			if alarm := k.last().Alarm; alarm != "" {
				t.Errorf("an alarm after a moment: %s", alarm)
			}
			r.later(hang)
			eventually(t, "a person is told", func() bool { return strings.Contains(k.last().Alarm, says) })
			if told := k.last().StalledMS > 0; told != (on != mysql.WaitsForLock) || r.server.Status().Unfenceable() != told {
				t.Errorf("told the keepers: %d ms; the fence does not wait: %v", k.last().StalledMS, r.server.Status().Unfenceable())
			}
			r.db.set(func() { r.db.state.Commits = &mysql.Commits{} })
			eventually(t, "the alarm is over", func() bool { return k.last().Alarm == "" && k.last().StalledMS == 0 })
		})
	}
}

// TestUnsupportedServerTakesNoGrant: the keepers name the server as primary. Its agent says why it stays out, reports
// neither a death nor a hang, and takes the role once a supported server answers.
func TestUnsupportedServerTakesNoGrant(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
		r := newRig(t, fenced())
		foreign := fmt.Errorf("%w: mysql 8.4.2", mysql.ErrUnsupported)
		r.db.fail["State"], r.db.fail["SetReadOnly"] = foreign, foreign
		r.db.dead = true // a supported server ran here before
		r.server.CheckDead(t.Context())
		r.db.dead = false
		r.run(k)
		eventually(t, "the keepers have answered", func() bool { return k.count() > 2 })
		r.db.set(func() { r.db.fail["State"], r.db.fail["Greets"] = mysql.ErrUnreachable, mysql.ErrUnreachable })
		looks := r.db.called("State")
		eventually(t, "it has been silent for some checks", func() bool { return r.db.called("State") > looks+2*muteLooks })
		b := k.last()
		if !b.MySQL.Unsupported || b.Dead || b.HungMS != 0 || !strings.Contains(b.Alarm, "mysql 8.4.2") || b.Unfit == "" {
			t.Errorf("heartbeat: %+v", b)
		}
		if m := r.memory.Get(); m.Role != "" || r.lease.Holds() == nil || r.db.called("Kill") != 0 {
			t.Errorf("role %q, lease %v, %d kills", m.Role, r.lease.Holds(), r.db.called("Kill"))
		}
		r.db.set(func() { clear(r.db.fail) })
		eventually(t, "a supported server is made writable", func() bool { return !r.db.readOnly() && !k.last().MySQL.Unsupported })
	})
}

// TestUnsupportedServerIsNotKilledLater: the next agent process cannot ask a server that hangs what it is.
func TestUnsupportedServerIsNotKilledLater(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, fenced())
		ok(t, r.hear(grant(stamp(1, api.StepIdle), 1, own, true)))
		r.db.set(func() { r.db.fail["State"] = mysql.ErrUnsupported })
		r.server.Check(t.Context())
		if !r.server.Status().Unsupported {
			t.Fatal("the server counts as supported")
		}
		r.db.set(func() { r.db.hang["SetReadOnly"] = true })
		ok(t, r.Close())
		k := new(keeper)
		reopen(t, r.dir, r.db).run(k)
		eventually(t, "the fence has missed its deadline", func() bool { return k.count() > 0 })
		if r.db.called("Kill") != 0 {
			t.Error("the server was killed")
		}
	})
}

// TestRestoreOfADeadServer: the order to re-open a server that is dead, or dies under
// it, is refused at once, and finally.
func TestRestoreOfADeadServer(t *testing.T) {
	for _, test := range []struct {
		name  string
		under bool // it dies while it is being made writable
	}{{"dead before", false}, {"dies under it", true}} {
		simnet.Run(t, test.name, func(t *testing.T) {
			r := newLeased(t, fenced())
			_, err := r.fence(1)
			ok(t, err)
			if test.under {
				r.db.set(func() { r.db.hang["Promote"] = true })
			} else {
				r.db.set(r.db.die)
			}
			began := time.Now()
			refusal := make(chan error, 1)
			go func() { _, err := r.restore(1); refusal <- err }()
			if test.under {
				eventually(t, "it is being made writable", func() bool { return r.db.called("Promote") == 1 })
				r.db.set(r.db.die)
			}
			refused(t, <-refusal, api.ServerDead)
			if took := time.Since(began); took > 3*time.Second {
				t.Errorf("took %s", took)
			}
		})
	}
}

// TestShutdownRaisesNoAlarm: a shutdown fails every statement and may take long. That is neither a hang nor a wrong role.
func TestShutdownRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		announced, socketGone := &sqldriver.MySQLError{Number: 1053}, &net.OpError{Op: "dial", Err: syscall.ENOENT}
		if mysql.Answered(announced) {
			t.Error("a shutdown counts as the refusal of a statement")
		}
		state := replica()
		state.Replication.IORunning = "No"
		r := newRig(t, state)
		r.db.set(func() { r.db.fail["Follow"] = announced })
		r.run(&keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, primary, true)}})
		eventually(t, "it was to follow twice", func() bool { return r.db.called("Follow") > 1 })
		r.db.set(func() { r.db.fail["State"], r.db.fail["Greets"] = socketGone, socketGone })
		eventually(t, "it is silent", func() bool { return r.heartbeat(1).HungMS > 0 })
		r.later(hang)
		looks := r.db.called("State")
		eventually(t, "it was looked at", func() bool { return r.db.called("State") > looks+muteLooks })
		if alarm := r.heartbeat(1).Alarm; alarm != "" {
			t.Errorf("the agent says: %s", alarm)
		}
	})
}

// The keepers can keep a hung_after of 5 s only if the agent reports the hang before that, and counts from its beginning.
func TestHangIsReportedInTime(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, fenced())
		r.run(&keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}})
		eventually(t, "it is writable", func() bool { return !r.db.readOnly() })
		r.db.set(func() { r.db.hang["State"], r.db.hang["Greets"] = true, true })
		<-time.After(5 * time.Second)
		if hung := r.heartbeat(1).HungMS; hung < 4500 || hung > 5000 {
			t.Errorf("after 5 s, the hang is reported as %d ms", hung)
		}
	})
}
