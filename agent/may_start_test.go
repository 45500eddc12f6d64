package agent

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestMayRestart: a server that died is started when it is decided what it is.
func TestMayRestart(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		now := time.Now()
		for _, test := range []struct {
			name  string
			is    func(w *keepers.Answer, s *health.Status)
			wants string // in the reason; empty: it may
		}{
			{"the role is lost", func(w *keepers.Answer, s *health.Status) { s.Memory.Role, w.Heard = rolestate.RoleNotPrimary, false }, ""},
			{"no keeper was heard", func(w *keepers.Answer, _ *health.Status) { w.Heard = false }, "no keeper has answered"},
			{"none since the death", func(w *keepers.Answer, s *health.Status) { w.Answered = s.DiedAt.Add(-time.Millisecond) }, "no keeper has answered"},
			{"none now", func(w *keepers.Answer, _ *health.Status) { w.Answered = now.Add(-2 * keepers.MaxSilence) }, "no keeper has answered"},
			{"it died a moment ago", func(_ *keepers.Answer, s *health.Status) { s.DiedAt = now.Add(-time.Millisecond) }, "may take another"},
			{"and no failover can follow", func(w *keepers.Answer, s *health.Status) {
				s.DiedAt, w.NoFailover = now.Add(-time.Millisecond), true
			}, ""},
			{"keepers came back a moment ago", func(w *keepers.Answer, _ *health.Status) { w.Since = now }, "may take another"},
			{"a switch is open", func(w *keepers.Answer, s *health.Status) {
				s.Memory.Stamp, w.Grants = stamp(3, api.StepRequested), []api.Grant{{}}
			}, "a switch is open"},
			{"fenced, and no replica is ready soon", func(w *keepers.Answer, s *health.Status) {
				s.Memory, w.Grants = rolestate.Memory{Role: rolestate.RoleNotPrimary, Lent: 3, Stamp: stamp(3, api.StepCatchingUp)}, []api.Grant{{}}
				w.NoFailover = true
			}, ""},
			{"fenced, and not committed", func(w *keepers.Answer, s *health.Status) {
				s.Memory, w.Grants = rolestate.Memory{Role: rolestate.RoleNotPrimary, Lent: 3, Stamp: stamp(3, api.StepFencing)}, []api.Grant{{}}
			}, "a switch is open"},
			{"nobody took its place", func(*keepers.Answer, *health.Status) {}, ""},
			{"and nothing is said of the group", func(_ *keepers.Answer, s *health.Status) { s.Memory.Stamp = stamp(3, api.StepRollingBack) }, ""},
		} {
			latest := keepers.Answer{Heard: true, Answered: now, Since: now.Add(-time.Hour)}
			server := health.Status{DiedAt: now.Add(-time.Minute), Memory: rolestate.Memory{Role: rolestate.RolePrimary, Stamp: stamp(2, api.StepIdle)}}
			test.is(&latest, &server)
			if err := mayRestart(latest, server, now); (err == nil) != (test.wants == "") || !strings.Contains(fmt.Sprint(err), test.wants) {
				t.Errorf("%s: %v, want %q", test.name, err, test.wants)
			}
		}
	})
}

func TestMayStart(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, writable())
		if r.MayStart(t.Context()) == nil {
			t.Error("the server may start before the agent has looked")
		}
		r.server.Check(t.Context())
		ok(t, r.MayStart(t.Context())) // it runs
		r.db.set(r.db.die)
		if r.MayStart(t.Context()) == nil {
			t.Error("a dead server may start before a keeper has answered")
		}
	})
}

// TestAgainAsReplica: what is started as a primary is ended when it turns out that it is not
// one any more, and is left alone else.
func TestAgainAsReplica(t *testing.T) {
	for _, test := range []struct {
		name string
		dead bool
		fail error
		conf bool
		want int
	}{
		{"in its recovery", true, nil, true, 1},
		{"not started yet", true, mysql.ErrNoProcess, true, 1},
		{"it cannot be killed", true, errors.New("no"), true, 1},
		{"it answers", false, nil, true, 0},
		{"no file is written", true, nil, false, 0},
	} {
		simnet.Run(t, test.name, func(t *testing.T) {
			r := newLeased(t, writable(), func(c *Config) {
				if test.conf {
					c.ServerConf = filepath.Join(t.TempDir(), "zero.cnf")
				}
			})
			_, _, err := r.reconciler.Adopt(r.call, grant(stamp(1, api.StepIdle), 1, own, true))
			ok(t, err)
			if test.dead {
				r.db.set(r.db.die)
				r.server.CheckDead(t.Context())
			}
			r.db.set(func() { r.db.fail["Kill"] = test.fail })
			for range 2 { // told twice, done once
				_, _, err = r.reconciler.Adopt(r.call, grant(stamp(2, api.StepIdle), 2, primary, true))
				ok(t, err)
			}
			if got := r.db.called("Kill"); got != test.want {
				t.Errorf("killed %d times, want %d", got, test.want)
			}
		})
	}
}

// crashed is a pair whose primary has died with one row that was acknowledged a moment ago,
// 1, and if ahead with another that no replica has, 2. The replica is prepared and the
// primary fenced, by a failover of generation 1.
func crashed(t *testing.T, ahead bool) (a, b *node, say func(step uint8, primary *node, committed uint64, open bool)) {
	t.Helper()
	a, b = pair(t)
	b.replicate(t, a)
	for _, n := range []*node{a, b} {
		n.named(stamp(0, api.StepIdle), 0, a, true)
		n.run(n.keeper)
	}
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	a.awaitAcknowledgers(t, 1)
	a.exec(t, "CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY)")
	say = func(step uint8, primary *node, committed uint64, open bool) {
		for _, n := range []*node{a, b} {
			n.named(stamp(1, step), committed, primary, open)
		}
	}
	say(api.StepStopping, a, 0, true)
	b.order(t, stamp(1, api.StepStopping), api.PrepareDatasource, api.PrepareDatasourceRequest{HostGroup: "orders", Candidate: b.me})
	hangs := make(chan struct{})
	if ahead {
		a.exec(t, "INSERT INTO app.t VALUES (1)")
		b.order(t, stamp(1, api.StepStopping), api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: a.me})
		before := a.value(t, "SELECT @@global.gtid_binlog_pos")
		go func() {
			defer close(hangs)
			_, _ = a.root.Exec("INSERT INTO app.t VALUES (2)") // it ends with the server
		}()
		eventually(t, "a row that nobody has", func() bool { return a.value(t, "SELECT @@global.gtid_binlog_pos") != before })
	} else {
		close(hangs)
		a.exec(t, "INSERT INTO app.t VALUES (1)")
	}
	a.mariadb.Kill()
	<-hangs
	eventually(t, "the keepers hear of it", func() bool { return a.keeper.last().Dead })
	say(api.StepFencing, a, 0, false)
	if fenced := a.order(t, stamp(1, api.StepFencing), api.FenceDatasource, api.FenceDatasourceRequest{HostGroup: "orders", Primary: a.me, BoundMS: 300, Kill: true}); !fenced.Dead {
		t.Fatalf("fenced: %+v", fenced)
	}
	return a, b, say
}

// TestRealRollbackOfFailover: a host starts a dead primary again that a failover has
// fenced, and the failover is rolled back. What it acknowledged last is still there.
func TestRealRollbackOfFailover(t *testing.T) {
	a, _, say := crashed(t, false)
	if err := a.MayStart(t.Context()); err == nil {
		t.Error("it may be started before the switch is over")
	}
	a.start(t, a.serverConf()...) // a host that does not wait
	eventually(t, "it is back", func() bool { s := a.keeper.last(); return !s.Dead && s.MySQL.Status == 1 && s.ReadOnly })
	say(api.StepRollingBack, a, 0, true)
	a.order(t, stamp(1, api.StepRollingBack), api.RestoreDatasource, api.RestoreDatasourceRequest{HostGroup: "orders", Primary: a.me})
	if got := a.value(t, "SELECT COUNT(*) FROM app.t WHERE id=1"); got != "1" {
		t.Error("an acknowledged row is lost: the server was made writable again after it had taken it back")
	}
}

// TestRealRejoin: a host that does not wait starts a dead primary that had written what
// no replica has, and the failover commits while that server is in its recovery. It is
// ended, started as a replica, and needs nobody.
func TestRealRejoin(t *testing.T) {
	a, b, say := crashed(t, true)
	ended := a.pauseInRecovery(t)
	got := b.order(t, stamp(1, api.StepCatchingUp), api.DrainDatasource, api.DrainDatasourceRequest{HostGroup: "orders", Candidate: b.me, TimeoutMS: 60_000})
	if got.Received != got.Applied {
		t.Fatalf("drained: %+v", got)
	}
	say(api.StepPromoting, b, 1, true)
	b.order(t, stamp(1, api.StepPromoting), api.PromoteDatasource, api.PromoteDatasourceRequest{HostGroup: "orders", Primary: b.me})
	say(api.StepIdle, b, 1, true)
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Fatal("a server that is started as a primary, and is not one, was left")
	}
	eventually(t, "it may be started", func() bool { return a.MayStart(t.Context()) == nil })
	a.start(t, a.serverConf()...)
	eventually(t, "it follows, or says why not", func() bool {
		s := a.keeper.last()
		return s.Source == b.me.Address && s.Receiving || strings.Contains(s.Alarm, "errant")
	})
	if alarm := a.keeper.last().Alarm; alarm != "" {
		t.Error(alarm)
	}
	if got := a.value(t, "SELECT GROUP_CONCAT(id) FROM app.t"); got != "1" {
		t.Errorf("it has the rows %s, want 1", got)
	}
}

// pauseInRecovery starts the dead server, and stops its process before it answers. ended is closed at that process's exit.
func (n *node) pauseInRecovery(t *testing.T) (ended <-chan struct{}) {
	t.Helper()
	command := append(n.mariadb.Command(), n.serverConf()...)
	program, err := testkit.LookProgram(command[0])
	ok(t, err)
	cmd := exec.CommandContext(t.Context(), program, command[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	ok(t, cmd.Start())
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }() // the agent or the test's end kills it
	t.Cleanup(func() { <-exited })
	eventually(t, "it is in its data directory", func() bool {
		at, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", cmd.Process.Pid))
		return err == nil && at == n.mariadb.DataDir()
	})
	ok(t, cmd.Process.Signal(syscall.SIGSTOP))
	return exited
}
