package agent

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestRollbackResumesByGrant (R53): no order to resume arrives, and the failover's order still waits for the applier.
func TestRollbackResumesByGrant(t *testing.T) {
	for name, step := range map[string]uint8{"rolling back": api.StepRollingBack, "rolled back": api.StepIdle} {
		simnet.Run(t, name, func(t *testing.T) {
			r := newLeased(t, replica())
			_, err := r.prepare(2)
			ok(t, err)
			catchingUp := stamp(2, api.StepCatchingUp)
			_, err = r.give(catchingUp, api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: api.Datasource{Address: primary}})
			ok(t, err)
			k := &keeper{grants: []api.Grant{grant(catchingUp, 1, primary, false)}}
			r.db.set(func() { r.db.hang["Drain"] = true })
			r.run(k)
			drained := make(chan error, 1)
			go func() {
				drained <- errorOf(r.give(catchingUp, api.DrainDatasource, api.DrainDatasourceRequest{HostGroup: "orders", Candidate: me(), TimeoutMS: 60_000}))
			}()
			eventually(t, "the order outlasts some grants", func() bool { return r.db.hanging.Load() == 1 && k.count() > 5 })
			if r.db.called("Follow") != 0 {
				t.Fatal("it receives before the rollback")
			}
			recorded := time.Now()
			k.set(func() { k.grants = []api.Grant{grant(stamp(2, step), 1, primary, true)} })
			eventually(t, "it receives", func() bool { return r.db.called("Follow") == 1 })
			if took := time.Since(recorded); took > 2*stoppedBeat {
				t.Errorf("that took %s", took)
			}
			refused(t, <-drained, api.StaleGeneration)
		})
	}
}

// TestOneConnectionAfterAGap: the receiver of a replica that is cut off starts once, when its semi-sync is decided.
func TestOneConnectionAfterAGap(t *testing.T) {
	for name, keepersReturn := range map[string]bool{"the keepers return": true, "they stay away": false} {
		simnet.Run(t, name, func(t *testing.T) {
			r := newLeased(t, replica())
			k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, primary, true)}}
			r.run(k)
			eventually(t, "it acknowledges", func() bool { return r.db.called("SemiSyncReplica true") == 1 })
			k.set(func() { k.down = true })
			r.db.set(func() {
				r.db.state.Replication = replicating(primary)
				r.db.state.Replication.IORunning = "Connecting"
			})
			<-time.After(10 * time.Second)
			if r.db.called("StopReceiving") != 1 || r.db.called("Resume") != 0 {
				t.Fatal("the receiver does not pause")
			}
			want := []string{"SemiSyncReplica false", "Resume"}
			if keepersReturn {
				want[0] = "SemiSyncReplica true"
			}
			r.db.set(func() { r.db.calls = nil })
			k.set(func() { k.down = !keepersReturn })
			<-time.After(10 * time.Second)
			r.db.set(func() {
				connects := []string{"SemiSyncReplica false", "SemiSyncReplica true", "Resume", "Follow", "StopReceiving"}
				got := slices.DeleteFunc(slices.Clone(r.db.calls), func(c string) bool { return !slices.Contains(connects, c) })
				if len(got) < len(want) || !slices.Equal(got[:len(want)], want) || keepersReturn && len(got) > len(want) {
					t.Errorf("the server was told %q, want %q", got, want)
				}
			})
		})
	}
}

// TestRealRestartDuringLag (R19, R53): a failover stops a lagging replica, which then restarts with its agent. From its
// grants alone it acknowledges again, after the rollback and the primary's admission, and before it has applied anything.
func TestRealRestartDuringLag(t *testing.T) {
	a, b := pair(t)
	say := func(n *node, step uint8, admission *api.Admission) {
		g := grant(stamp(1, step), 0, a.me.Address, true)
		g.Primary, g.Admission = a.me, admission
		n.keeper.set(func() { n.keeper.grants = []api.Grant{g} })
	}
	b.replicate(t, a)
	say(a, api.StepRequested, nil)
	say(b, api.StepRequested, nil)
	a.run(a.keeper)
	stop := b.runUntil(b.keeper)
	defer stop()
	eventually(t, "the primary is writable", func() bool { return a.keeper.last().Role == "primary" })
	a.awaitAcknowledgers(t, 1)
	a.exec(t, "CREATE DATABASE app; CREATE TABLE app.t(id INT PRIMARY KEY)")
	applied := a.value(t, "SELECT @@gtid_binlog_pos")
	eventually(t, "the replica is idle", func() bool { return b.value(t, "SELECT @@gtid_slave_pos") == applied })
	b.exec(t, "SET STATEMENT sql_log_bin=0 FOR INSERT INTO app.t VALUES (1)") // the applier cannot pass this
	a.exec(t, "INSERT INTO app.t VALUES (1)")
	say(b, api.StepCatchingUp, nil)
	b.order(t, stamp(1, api.StepCatchingUp), api.StopReceivingDatasource, api.StopReceivingDatasourceRequest{HostGroup: "orders", Primary: a.me})
	stop()
	ok(t, b.Close())
	b.mariadb.Kill()
	b.start(t)
	b.openAgent(t)
	b.run(b.keeper)
	staysStopped := func(when string) {
		beats := b.keeper.count()
		eventually(t, "grants arrive", func() bool { return b.keeper.count() > beats+10 })
		if b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO'") != "0" {
			t.Fatalf("it receives %s", when)
		}
	}
	staysStopped("during the failover")
	say(b, api.StepRollingBack, &api.Admission{})
	staysStopped("before the admission")
	say(b, api.StepRollingBack, &api.Admission{Started: a.keeper.last().Started})
	a.exec(t, "INSERT INTO app.t VALUES (2)")
	eventually(t, "the kept relay log is deleted", func() bool {
		kept, err := filepath.Glob(filepath.Join(b.mariadb.DataDir(), "zero-kept-*"))
		return err == nil && len(kept) == 0
	})
	if now := b.value(t, "SELECT @@gtid_slave_pos"); now != applied {
		t.Errorf("it has applied %s", now)
	}
}

// TestRealOneConnectionAfterAGap counts the dumps at a primary that is back before the keepers.
func TestRealOneConnectionAfterAGap(t *testing.T) {
	a, b := pair(t)
	a.exec(t, "SET GLOBAL rpl_semi_sync_master_enabled=1")
	b.replicate(t, a)
	b.keeper.grants = []api.Grant{grant(stamp(0, api.StepIdle), 0, a.me.Address, true)}
	b.run(b.keeper)
	a.awaitAcknowledgers(t, 1)
	eventually(t, "the replica hears its source", func() bool { return b.keeper.last().Receiving && b.keeper.last().HeardMS >= 0 })
	const dumps = " FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Slave_connections'"
	want := a.value(t, "SELECT VARIABLE_VALUE+1"+dumps)
	b.keeper.set(func() { b.keeper.down = true })
	ok(t, a.mariadb.Pause(t.Context()))
	defer a.mariadb.Resume()
	eventually(t, "the receiver pauses", func() bool {
		return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO'") == "0"
	})
	a.mariadb.Resume()
	b.keeper.set(func() { b.keeper.down = false })
	eventually(t, "the replica connects", func() bool { return a.value(t, "SELECT VARIABLE_VALUE>="+want+dumps) == "1" })
	beats := b.keeper.count()
	eventually(t, "more grants arrive", func() bool { return b.keeper.count() > beats+10 })
	if got := a.value(t, "SELECT VARIABLE_VALUE"+dumps); got != want {
		t.Errorf("the primary counts %s connections, want %s", got, want)
	}
	a.exec(t, "CREATE DATABASE app") // b acknowledges
}
