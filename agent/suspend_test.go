package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/backuplock"
	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// permits is a leader that answers ClonePermit.
type permits func(context.Context) (api.Stamp, error)

func (p permits) Call(ctx context.Context, _ string, _ wire.Meta, _ []byte) (*wire.Response, error) {
	s, err := p(ctx)
	if err != nil {
		return nil, err
	}
	data, err := json.Marshal(api.ClonePermitAnswer{Stamp: s})
	return &wire.Response{Data: data}, err
}

// unlisted is the grant of a server that the record does not name.
func unlisted(s api.Stamp, address string) api.Grant {
	g := grant(s, 1, address, true)
	g.Acknowledge = false
	return g
}

// answerWith is one heartbeat with that answer, and one pass of the reconcile loop.
func (r *rig) answerWith(g api.Grant) {
	r.t.Helper()
	err := r.beatOnce(r.t.Context(), &keeper{grants: []api.Grant{g}}, 1)
	ok(r.t, errors.Join(err, r.hear(g)))
}

// recipient is an unrecorded replica whose keepers permit every clone at the stamp 1.idle.
func recipient(t *testing.T) *rig {
	state := replica()
	state.ServerID, state.Replication.GtidIOPos = 7, "0-1-5"
	r := newLeased(t, state)
	r.contact.SetLink(permits(func(context.Context) (api.Stamp, error) { return stamp(1, api.StepIdle), nil }))
	r.answerWith(unlisted(stamp(1, api.StepIdle), primary))
	return r
}

func TestSuspendRefuses(t *testing.T) {
	t.Parallel()
	idle := stamp(1, api.StepIdle)
	leaving := unlisted(idle, primary)
	leaving.ReplicaSet = []string{own}
	for name, c := range map[string]struct {
		before func(*rig)
		want   api.Code
	}{
		"the primary":           {func(r *rig) { r.answerWith(unlisted(idle, own)) }, api.TaskRefused},
		"a recorded replica":    {func(r *rig) { r.answerWith(grant(idle, 1, primary, true)) }, api.NotReady},
		"a replica that leaves": {func(r *rig) { r.answerWith(leaving) }, api.NotReady},
		"a requested switch":    {func(r *rig) { r.answerWith(unlisted(stamp(2, api.StepRequested), primary)) }, api.SwitchInProgress},
		"a stale permit":        {func(r *rig) { r.answerWith(unlisted(stamp(2, api.StepIdle), primary)) }, api.SwitchInProgress},
		"a prepared candidate":  {func(r *rig) { _, err := r.prepare(2); ok(r.t, err) }, api.SwitchInProgress},
		"no keeper":             {func(r *rig) { r.contact.SetLink(&keeper{down: true}) }, api.NoLeader},
		"the primary of a frozen group": {func(r *rig) {
			r.answerWith(unlisted(idle, own))
			r.contact.Record(api.HeartbeatAnswer{})
		}, api.TaskRefused},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			r := recipient(t)
			c.before(r)
			refused(t, r.suspender.TrySuspend(t.Context(), "c", true), c.want)
			if r.server.Status().Clone.Suspended {
				t.Error("the agent is suspended")
			}
		})
	}
}

func TestSuspendKillsHungServer(t *testing.T) {
	idle := stamp(1, api.StepIdle)
	for name, c := range map[string]struct {
		before func(*rig)
		silent time.Duration
		kills  int
	}{
		"a recorded replica": {func(r *rig) { r.answerWith(grant(idle, 1, primary, true)) }, hang, 1},
		"a short silence":    {func(r *rig) { r.answerWith(grant(idle, 1, primary, true)) }, 0, 0},
		"the primary":        {func(r *rig) { r.answerWith(unlisted(idle, own)) }, hang, 0},
		"a switch":           {func(r *rig) { r.answerWith(unlisted(stamp(2, api.StepRequested), primary)) }, hang, 0},
		"no keeper":          {func(r *rig) { r.contact.SetLink(&keeper{down: true}) }, hang, 0},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			r := recipient(t)
			c.before(r)
			r.server.Check(t.Context()) // finds the process
			r.db.fail["State"], r.db.fail["Greets"] = mysql.ErrUnreachable, mysql.ErrUnreachable
			for range muteLooks {
				r.server.Check(t.Context())
			}
			r.later(c.silent)
			if err := r.suspender.TrySuspend(t.Context(), "c", true); err == nil || r.db.called("Kill") != c.kills {
				t.Errorf("%v after %d kills", err, r.db.called("Kill"))
			}
		})
	}
}

// An order does not wait for the permit, and voids the permit.
func TestSuspendGivesWay(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := recipient(t)
		asked, ended := make(chan struct{}), make(chan error)
		r.contact.SetLink(permits(func(ctx context.Context) (api.Stamp, error) {
			close(asked)
			<-ctx.Done()
			return stamp(1, api.StepIdle), nil
		}))
		go func() { ended <- r.suspender.TrySuspend(t.Context(), "c", true) }()
		<-asked
		_, err := r.prepare(2)
		ok(t, err)
		if err := <-ended; !errors.Is(err, rolelock.ErrGaveWay) {
			t.Errorf("the suspension ended with %v", err)
		}
	})
}

func TestSuspended(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := recipient(t)
		r.answerWith(unlisted(stamp(1, api.StepIdle), primary)) // the second look raises the high-water mark
		r.SetCloning(true)
		_, err := r.prepare(2)
		refused(t, err, api.NotRecorded)
		resume, err := r.Suspend(t.Context(), "c", true)
		ok(t, err)
		ok(t, r.MayStart(t.Context()))
		if m := r.memory.Get(); m.HighWater != "0-1-5" || r.heartbeat(1).Unfit == "" {
			t.Errorf("high-water mark %q, unfit %q", m.HighWater, r.heartbeat(1).Unfit)
		}

		r.answerWith(unlisted(stamp(2, api.StepPromoting), other))
		_, err = r.follow(stamp(2, api.StepPromoting), other)
		refused(t, err, api.NotRecorded)
		refused(t, r.Rejoin(t.Context()), api.SwitchInProgress)
		r.answerWith(unlisted(stamp(2, api.StepIdle), other))
		r.did()

		r.server.Check(t.Context()) // finds the old server's process
		r.db.set(func() { r.db.gone, r.db.starts = make(chan struct{}), 1 })
		ok(t, r.Rejoin(t.Context()))
		r.server.Check(t.Context()) // the restart is noticed only now, when the server replicates
		r.alarmed("")
		resume()
		r.SetCloning(false)
		if beat := r.heartbeat(2); beat.Source != other || beat.Unfit != "" || beat.SemiSync.Replica {
			t.Errorf("after the clone: %+v", beat)
		}
	})
}

func TestBackupsGiveWay(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*rig){
		"an order":    func(r *rig) { _, err := r.prepare(2); ok(r.t, err) },
		"a heartbeat": func(r *rig) { r.run(&keeper{grants: []api.Grant{unlisted(stamp(2, api.StepRequested), primary)}}) },
		"a clone":     func(r *rig) { r.SetCloning(true) },
	} {
		simnet.Run(t, name, func(t *testing.T) {
			r := recipient(t)
			ctx, done, err := r.Lend(t.Context())
			ok(t, err)
			defer done()
			event(r)
			eventually(t, "the loan ends", func() bool { return ctx.Err() != nil && (r.Switching() || r.View().Cloning) })
			if _, _, err := r.Lend(t.Context()); err == nil {
				t.Error("the server is lent again")
			}
		})
	}
}

// The order for a copy overtakes the news that the switch is over.
func TestLendAwaitsEndOfSwitch(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := recipient(t)
		r.answerWith(unlisted(stamp(2, api.StepPromoting), primary))
		for len(r.contact.Hurried()) > 0 {
			<-r.contact.Hurried()
		}
		lent := make(chan error, 1)
		go func() {
			_, _, err := r.Lend(t.Context())
			lent <- err
		}()
		select {
		case err := <-lent:
			t.Fatalf("Lend asked for no heartbeat: %v", err)
		case <-r.contact.Hurried():
		}
		r.answerWith(unlisted(stamp(2, api.StepIdle), primary))
		ok(t, <-lent)
	})
}

// A failure that may pass asks for no rebuild. The agent tries again, although the keepers have dropped the server.
func TestRebuildNeedsProof(t *testing.T) {
	for name, c := range map[string]struct {
		takeBack, save   error
		rebuild, unsaved bool
	}{
		"harmless":               {},
		"data":                   {takeBack: mysql.ErrErrantData, rebuild: true},
		"data and a full disk":   {takeBack: mysql.ErrErrantData, save: errors.New("no space"), rebuild: true, unsaved: true},
		"not in the binary logs": {takeBack: mysql.ErrNoErrants, rebuild: true, unsaved: true},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			state := fenced()
			state.GTIDBinlogState, state.GTIDBinlogPos = "0-1-5,0-7-6", "0-7-6"
			r := newLeased(t, state, func(c *Config) { c.CanClone = true })
			r.db.fail["Follow"] = &mysql.ErrantError{GTIDs: []mysql.GTID{{Server: 7, Seq: 6}}}
			r.db.fail["TakeBack"] = context.DeadlineExceeded
			if r.hear(grant(stamp(1, api.StepIdle), 1, primary, true)) == nil {
				t.Fatal("the server followed")
			}
			if beat := r.heartbeat(1); beat.Tasks.Rebuild != "" || beat.Unfit == "" || strings.Contains(beat.Alarm, "rebuild") {
				t.Fatalf("after a timeout: %+v", beat)
			}
			r.db.fail["TakeBack"], r.db.fail["SaveErrant"] = c.takeBack, c.save
			r.later(time.Minute)
			ok(t, r.hear(unlisted(stamp(1, api.StepIdle), primary)))
			beat := r.heartbeat(2)
			if (beat.Tasks.Rebuild != "") != c.rebuild || beat.Tasks.Unsaved != c.unsaved || strings.Contains(beat.Unfit, "zeroctl clone start") != c.rebuild || (beat.Unfit != "") != c.rebuild {
				t.Errorf("unfit %q, %+v", beat.Unfit, beat.Tasks)
			}
			r.db.state.GTIDBinlogState = "" // an operator has begun a rebuild by hand
			ok(t, r.hear(unlisted(stamp(1, api.StepIdle), primary)))
			if why := r.heartbeat(3).Tasks.Rebuild; why != "" {
				t.Errorf("the old data still asks for a rebuild: %s", why)
			}
		})
	}
}

func TestReportsAreBounded(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		r.Report(api.TaskReport{ID: "clone", Kind: api.TaskClone, State: api.TaskRunning})
		for i := range 6 {
			r.Report(api.TaskReport{ID: fmt.Sprint(i), Kind: api.TaskBackup, State: api.TaskRunning})
			r.Report(api.TaskReport{ID: fmt.Sprint(i), Kind: api.TaskBackup, State: api.TaskFailed, Error: strings.Repeat("€", 1000)})
		}
		var got []string
		for _, report := range r.heartbeat(1).Tasks.Reports {
			got = append(got, fmt.Sprintf("%s %s %d", report.ID, report.State, len(report.Error)))
		}
		if want := []string{"clone running 0", "3 failed 1023", "4 failed 1023", "5 failed 1023"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

// A replica asks for a rebuild when the primary has purged what the replica needs.
func TestRealPurgedAsksForRebuild(t *testing.T) {
	a, b := pair(t)
	a.exec(t, "CREATE DATABASE one; CREATE DATABASE two; FLUSH BINARY LOGS")
	eventually(t, "the first binary log is purged", func() bool {
		a.exec(t, "PURGE BINARY LOGS TO 'bin.000002'")
		_, err := os.Stat(filepath.Join(a.mariadb.DataDir(), "bin.000001"))
		return err != nil
	})
	b.exec(t, "SET GLOBAL gtid_slave_pos='0-1-1'")
	b.root.SetMaxIdleConns(0) // following kills the sessions of root
	b.follower.CanClone, b.keeper.grants = true, []api.Grant{grant(stamp(1, api.StepIdle), 1, a.me.Address, true)}
	b.run(b.keeper)
	eventually(t, "the agent asks for a rebuild", func() bool {
		tasks := b.heartbeat(1).Tasks
		return strings.Contains(tasks.Rebuild, "purged") && !tasks.Unsaved
	})
}

// A backup's lock holds the candidate's applier. The preflight of a switch ends the backup, and a dry run does not.
func TestRealPreflightBreaksBackupLock(t *testing.T) {
	a, b := pair(t)
	b.root.SetMaxIdleConns(0) // closing a connection releases its locks
	source, err := convert.Source(a.me)
	ok(t, err)
	_, err = b.db.Follow(t.Context(), source)
	ok(t, err)
	b.lease.Secure()
	loan, done, err := b.Lend(t.Context())
	ok(t, err)
	defer done()
	backup, err := b.root.Conn(loan)
	ok(t, err)
	context.AfterFunc(loan, func() { backup.Close() })
	_, err = backup.ExecContext(loan, "BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT")
	ok(t, err)
	a.exec(t, "CREATE DATABASE app")
	preflight := func(s api.Stamp) mysql.State {
		_, err := b.give(s, api.PreflightDatasource, api.PreflightDatasourceRequest{HostGroup: "orders", Role: api.BinlogSlave, Primary: a.me})
		ok(t, err)
		return b.server.State()
	}
	eventually(t, "the write arrives", func() bool { return preflight(api.Stamp{}).Replication.GtidIOPos != "" })
	if s := b.server.State(); loan.Err() != nil || s.GTIDSlavePos != "" {
		t.Fatalf("a dry run ended the backup: applied %q", s.GTIDSlavePos)
	}
	began := time.Now()
	if s := preflight(stamp(1, api.StepRequested)); context.Cause(loan) != ErrSwitch || s.GTIDSlavePos == "" && time.Since(began) < backuplock.CatchUp {
		t.Errorf("the backup ended with %v, and the preflight saw %q applied", context.Cause(loan), s.GTIDSlavePos)
	}
}
