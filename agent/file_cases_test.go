package agent

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/internal/binlogcut"
	"github.com/zerokeeper/zero/agent/internal/clients"
	"github.com/zerokeeper/zero/agent/internal/failsafe"
	"github.com/zerokeeper/zero/agent/internal/restarter"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/shutdown"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/site"
)

// fileCases are the cases of TestEveryFile.
var fileCases = map[*statefile.Row]fileCase{
	statefile.Role: {
		write: func(r *rig) error { return errorOf(r.prepare(1)) }, stored: "orders",
	},
	statefile.Lease: {
		damaged: func(r *rig) bool { return r.leaseEnd() == 0 },
		write: goesOn(func(r *rig) {
			r.renewLease(clock.Now(), api.HeartbeatAnswer{LeaseMS: clock.Longest.Milliseconds(), Grants: leading()})
			r.lease.AwaitSaved()
		}),
		stored: `"running":true`,
	},
	statefile.Promise: {
		write: func(r *rig) error { return errorOf(failsafe.OpenPromises(r.dir, "next boot", true)) }, stored: "next boot",
	},
	statefile.Received: {
		damaged: assumesPowerCut,
		prepare: func(r *rig) {
			r.amend(func(m *rolestate.Memory) { m.Primary = primary })
			s := replica()
			s.Replication.GtidIOPos = "0-1-9"
			r.probe(s)
		},
		write: goesOn(func(r *rig) { briefly(r.memory.KeepHighWater) }), stored: "0-1-9",
		again: func(r *rig) { briefly(r.memory.KeepHighWater) },
	},
	statefile.Host: {
		damaged: assumesPowerCut,
		write:   goesOn(func(r *rig) { r.amend(func(m *rolestate.Memory) { m.Host.Crashed = true }) }), stored: "crashed",
		again: func(r *rig) { r.amend(func(*rolestate.Memory) {}) },
	},
	statefile.Ignoring: {
		damaged: func(r *rig) bool { return r.heartbeat(1).IgnoresSource },
		write: goesOn(func(r *rig) {
			r.ignoring.Why(mysql.State{Flavor: mysql.MySQL, ServerID: 7, Replication: &mysql.Replication{SourceServerID: 7}})
		}),
		stored: "server_id 7",
	},
	statefile.Released: {
		damaged: func(r *rig) bool {
			r.released.Look(busyPrimary(), leading())
			var beat api.AgentHeartbeatRequest
			r.released.Report(&beat)
			return beat.Released == "0-7-5"
		},
		write: goesOn(func(r *rig) { r.released.Look(busyPrimary(), leading()) }), stored: "2000",
	},
	statefile.Crash: {
		damaged: func(r *rig) bool { return r.heartbeat(1).LastCrash == time.Now().Unix() },
		write:   goesOn((*rig).seeRecovery), stored: "2003",
	},
	statefile.Redo: {
		damaged: func(r *rig) bool { return r.heartbeat(1).Alarm == "" },
		write:   goesOn(func(r *rig) { r.restarts.Look(r.t.Context(), busyPrimary()) }), stored: "4000",
	},
	statefile.Claimed: {
		prepare: func(r *rig) {
			r.put(statefile.Claimed, `{"gtids":"`+claimedGTID+`"}`)
			ok(r.t, r.follower.LoadClaims())
			r.follower.Database = onMySQL{r.db}
			r.probe(claimant())
		},
		write: goesOn(func(r *rig) {
			if _, err := r.follower.Follow(r.t.Context(), mysql.Source{Host: "127.0.0.1", Port: 3302}); !errors.Is(err, mysql.ErrErrant) {
				r.t.Errorf("the claim does not count: %v", err)
			}
		}),
		stored: `"had"`,
	},
	statefile.Waiting: {
		damaged: func(r *rig) bool { return r.cutter.MayStart() == nil },
		write:   goesOn((*rig).seeCommitsWait), stored: claimedGTID,
		again: (*rig).seeCommitsWait,
	},
	statefile.Cut: {
		damaged: func(r *rig) bool { return r.cutter.Journal.Saved(gtid.Set{}) == "" },
		prepare: func(r *rig) {
			r.put(statefile.Cut, `{"gtids":"`+claimedGTID+`","outcome":"started"}`)
			r.cutter.Journal = binlogcut.OpenJournal(r.dir, r.log)
		},
		write: func(r *rig) error {
			return r.cutter.Journal.Look(mysql.State{Started: 2000, GTIDSlavePos: claimedGTID})
		},
		stored: "failed",
	},
	statefile.Filters: {
		damaged: func(r *rig) bool {
			v, err := r.clientWatcher().VerdictWith(nil)
			return err == nil && v.Rows() != ""
		},
		write: func(r *rig) error {
			return errorOf(r.clientWatcher().VerdictWith(map[string]string{"replicate_do_db": "shop"}))
		},
		stored: "shop",
	},
	statefile.MemoryTables: {
		damaged: func(r *rig) bool { return r.memoryTables() != nil && r.heartbeat(1).Alarm == "" },
		write:   goesOn(func(r *rig) { briefly(r.memoryTables().Run) }), stored: "2000",
	},
	statefile.Verdict: {
		damaged: func(r *rig) bool {
			v, _ := r.clientWatcher().Verdict()
			return v.Drift != ""
		},
		write: goesOn(func(r *rig) {
			w := r.clientWatcher()
			w.Granted([]api.Grant{{Drift: "shop.t"}})
			briefly(w.Run)
		}),
		stored: "shop.t",
	},
	statefile.PrimaryEvents: {
		damaged: func(r *rig) bool {
			view, err := r.clientWatcher().ReadView(r.t.Context())
			return err == nil && len(view.PrimaryEvents) == 0
		},
		write: goesOn(func(r *rig) {
			w := r.clientWatcher()
			w.Granted([]api.Grant{{PrimaryEvents: []string{"shop.tick"}}})
			briefly(w.Run)
		}),
		stored: "shop.tick",
	},

	// This package cannot import the owners of these three. TestStateFiles in agent/internal/database/core drives them.
	statefile.ReplicationTLS: withoutOwner(statefile.ReplicationTLS),
	statefile.SourceNames:    withoutOwner(statefile.SourceNames),
	statefile.KeptRelayLog:   withoutOwner(statefile.KeptRelayLog),
	statefile.Lifted:         withoutOwner(statefile.Lifted),

	statefile.Running:     withoutOwner(statefile.Running), // TestStopsOutliveTheAgent there drives it
	statefile.SourceLoss:  withoutOwner(statefile.SourceLoss),
	statefile.OwnAccounts: withoutOwner(statefile.OwnAccounts),

	statefile.CloneJournal: {
		damaged: func(r *rig) bool { return isDamage(errorOf(clone.Open(clone.Config{StateDir: r.dir}))) },
		write:   withoutOwner(statefile.CloneJournal).write, stored: anyContent, // a clone begins only on a real server
	},
	statefile.RewindJournal: {
		damaged: func(r *rig) bool { return isDamage(errorOf(r.recipient().OpenRewinder(clone.RewindConfig{}))) },
		write: func(r *rig) error {
			w, err := r.recipient().OpenRewinder(clone.RewindConfig{})
			ok(r.t, err)
			return w.Restore(r.t.Context(), api.RewindRestoreRequest{ID: "rewind-1"})
		},
		stored: "rewind-1",
	},
	statefile.Restarting: {
		damaged: func(r *rig) bool {
			r.idleRestarter()
			return !r.server.Status().Clone.Restarting
		},
		prepare: func(r *rig) { ok(r.t, r.hear(unlisted(stamp(1, api.StepIdle), primary))) },
		write: func(r *rig) error {
			r.granted(unlisted(stamp(1, api.StepIdle), primary))
			restarts := r.idleRestarter()
			ok(r.t, restarts.Accept(r.t.Context(), api.RestartDatasourceRequest{ID: "restart-1"}))
			briefly(restarts.Run)
			reports, release := r.reports.Hold()
			defer release()
			return errors.New(reports[0].Error)
		},
		stored: "restart-1",
	},
	statefile.StopRequest: {
		damaged: func(r *rig) bool {
			briefly(r.announcer().Run)
			return r.content(statefile.StopVerdict) == ""
		},
		write: func(r *rig) error { return errorOf(HandOver(r.t.Context(), r.dir, time.Second)) }, stored: "until",
	},
	statefile.StopVerdict: {
		damaged: func(r *rig) bool {
			return errors.Is(errorOf(HandOver(r.t.Context(), r.dir, time.Second)), shutdown.ErrNotHandedOver)
		},
		write: goesOn(func(r *rig) {
			request := map[string]any{"id": "stop-1", "until": clock.Now().Add(time.Minute)}
			_ = statefile.StopRequest.In(r.dir).WriteOrRepeat(request) // fails, and can be read all the same
			briefly(r.announcer().Run)
		}),
		stored: "stop-1",
	},
	statefile.Stopping: {
		damaged: func(r *rig) bool { return shutdown.Announced(r.dir, 0) == nil },
		prepare: func(r *rig) { r.probe(writable()) },
		write:   func(r *rig) error { return shutdown.Prepare(r.t.Context(), onMySQL{r.db}, r.dir, time.Second, r.log) }, stored: "pid",
	},

	statefile.Binlogs: {
		damaged: func(r *rig) bool {
			briefly(r.binlogs().Run) // would note the storage, if it did not assume one already
			return !strings.Contains(r.content(statefile.Binlogs), "hadStorage")
		},
		write: goesOn(func(r *rig) { briefly(r.binlogs().Run) }), stored: `"hadStorage": true`,
	},
	statefile.FullBackup: {
		damaged: func(r *rig) bool {
			r.fullBackups()
			reports, release := r.reports.Hold()
			defer release()
			return len(reports) == 0
		},
		write: func(r *rig) error {
			b := r.fullBackups()
			defer briefly(b.Run)
			return b.Start("backup-1")
		},
		stored: "backup-1",
	},
	statefile.FullBackupCopy: {
		damaged: func(r *rig) bool {
			briefly(r.fullBackups().Run)
			return r.content(statefile.FullBackupCopy) == ""
		},
		write: withoutOwner(statefile.FullBackupCopy).write, stored: anyContent, // a copy begins only on a real server
	},
	statefile.BackupCluster: {
		damaged: func(r *rig) bool { return errors.Is(r.useArchive("", api.ErrNoLeader), api.ErrNoLeader) },
		write:   goesOn(func(r *rig) { r.t.Log(r.useArchive("cluster-1", nil)) }), stored: "cluster-1",
	},
	statefile.Passwords: withoutOwner(statefile.Passwords),
	statefile.Source: {
		damaged: func(r *rig) bool { return r.standby.Source().Digest() == "" },
		write: func(r *rig) error {
			return r.standby.Store(site.SourceOrder{HostGroup: "orders", Source: site.Source{Addresses: []string{other}}})
		},
		stored: other,
	},
	statefile.AdminLogin: withoutOwner(statefile.AdminLogin),
	statefile.Settings:   withoutOwner(statefile.Settings),
	statefile.BackupPolicy: {
		damaged: func(r *rig) bool {
			order, err := Files(r.dir).ReadBackupPolicy()
			return isDamage(err) && order.ID == api.NoBackupPolicy
		},
		write: func(r *rig) error { return Files(r.dir).WriteBackupPolicy(api.BackupOrder{ID: "policy-1"}) }, stored: "policy-1",
	},
	statefile.BackupRetention: withoutOwner(statefile.BackupRetention),
	statefile.BackupSettings: {
		damaged: func(r *rig) bool { return Files(r.dir).ReadBackupSettings(new(string)) != nil },
		write:   goesOn(func(r *rig) { r.t.Log(Files(r.dir).WriteBackupSettings("digest")) }), stored: "digest",
	},
}

const anyContent = "any content"

// withoutOwner reads and writes the file itself.
func withoutOwner(row *statefile.Row) fileCase {
	write := func(r *rig) error { return row.In(r.dir).Write(anyContent) }
	c := fileCase{write: write, stored: anyContent}
	c.damaged = func(r *rig) bool { return errorOf(row.In(r.dir).Read(new(string))) != nil }
	if row.Failure != statefile.FailsOperation {
		c.write = goesOn(func(r *rig) { r.t.Log(write(r)) })
	}
	if row.Failure == statefile.OwnerRepeats {
		c.again = func(r *rig) { ok(r.t, write(r)) }
	}
	return c
}

// goesOn is an operation whose outcome does not depend on its write.
func goesOn(operation func(*rig)) func(*rig) error {
	return func(r *rig) error {
		operation(r)
		return nil
	}
}

func errorOf[T any](_ T, err error) error { return err }

func isDamage(err error) bool { return errors.Is(err, durable.ErrDamaged) }

func assumesPowerCut(r *rig) bool { return r.heartbeat(1).HostCrashed && r.memory.Get().Host.Dropped }

func leading() []api.Grant { return []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)} }

func busyPrimary() mysql.State {
	s := writable()
	s.Started, s.RedoFlushed, s.GTIDBinlogPos = 2000, 4000, "0-7-5"
	return s
}

func (r *rig) seeCommitsWait() {
	s := mysql.State{Flavor: mysql.MySQL, Started: 2000, GTIDBinlogPos: claimedGTID, SemiSync: mysql.SemiSync{SourceActive: true}.SourceOn()}
	r.cutter.Record.Look(s, leading(), nil)
}

const claimedGTID = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1"

// claimant is a MySQL server that has claimedGTID.
func claimant() mysql.State {
	s := fenced()
	s.Flavor, s.GTIDBinlogState, s.GTIDBinlogPos, s.GTIDSlavePos = mysql.MySQL, claimedGTID, claimedGTID, claimedGTID
	return s
}

// onMySQL is a MySQL server whose source has claimedGTID.
type onMySQL struct{ *fakeDatabase }

func (onMySQL) Flavor() mysql.Flavor                                      { return mysql.MySQL }
func (onMySQL) EndIdleSessions(context.Context) error                     { return nil }
func (onMySQL) SourceState(context.Context, mysql.Source) (string, error) { return claimedGTID, nil }

// probe gives the server a state, and lets the agent see it.
func (r *rig) probe(s mysql.State) {
	r.db.set(func() { r.db.state = s })
	ok(r.t, errorOf(r.server.Probe(r.t.Context())))
}

// recovered is a server whose previous process has crashed.
type recovered struct{ at }

func (recovered) SetAtStart(context.Context) (gtid.Set, error) { return gtid.Set{}, nil }
func (recovered) Crashed(context.Context) (bool, error)        { return true, nil }

// seeRecovery shows the agent a new server process whose binary logs have a crash.
func (r *rig) seeRecovery() {
	r.restarts.Database = recovered{}
	r.restarts.LastRecovery = func(context.Context) (int64, error) { return 2003, nil }
	s := replica()
	s.Started, s.Uptime = 2000, 1
	r.restarts.Look(r.t.Context(), s)
}

// stoppedServer is a server whose socket does not exist.
func (r *rig) stoppedServer() *mysql.Server {
	password := func() (string, error) { return "secret", nil }
	s, err := mysql.New(mysql.Config{Address: own, Socket: filepath.Join(r.dir, "no.sock"), User: "zero_agent", Password: password})
	ok(r.t, err)
	r.t.Cleanup(func() { ok(r.t, s.Close()) })
	return s
}

// plainView is a server that shows its clients nothing special.
type plainView struct{ *mysql.Server }

func (plainView) ClientView(context.Context) (api.ClientView, error) { return api.ClientView{}, nil }

func (r *rig) clientWatcher() *clients.Watcher {
	return clients.New(clients.Config{
		Database: plainView{r.stoppedServer()}, Dir: r.dir, Trouble: func() error { return nil }, Alarms: r.alarms, Log: r.log, Timeout: time.Second,
	})
}

func (r *rig) recipient() *clone.Recipient {
	recipient, err := clone.Open(clone.Config{StateDir: r.dir, Server: r.stoppedServer(), Host: r.Agent})
	ok(r.t, err)
	return recipient
}

// idleRestarter is a restarter that must not get as far as the server.
func (r *rig) idleRestarter() *restarter.Restarter {
	return restarter.New(restarter.Config{
		Dir: r.dir, Server: r.server, Suspender: r.suspender, Backups: r.backups, Reports: &r.reports, Hurry: r.contact.Hurry, Log: r.log,
		Restart: func(context.Context, string) error { return errors.New("the server was stopped") },
	})
}

func (r *rig) announcer() *shutdown.Announcer {
	return &shutdown.Announcer{Dir: r.dir, Status: r.server.Status, Contact: r.contact, Log: r.log}
}

func (r *rig) repository() store.Store {
	s, err := store.Open(store.Config{Location: r.t.TempDir()})
	ok(r.t, err)
	r.t.Cleanup(func() { ok(r.t, s.Close()) })
	return s
}

func ordersGroup() (string, error) { return "orders", nil }

func (r *rig) binlogs() *backup.Binlogs {
	b, err := backup.New(backup.Config{Server: r.stoppedServer(), Group: ordersGroup, Storage: r.repository(), Dir: r.dir})
	ok(r.t, err)
	return b
}

func (r *rig) fullBackups() *full.Backups {
	b, err := full.New(full.Config{Server: r.stoppedServer(), Storage: r.repository(), Dir: r.dir, Group: r.Group, Report: r.reports.Add, Logger: r.log})
	ok(r.t, err)
	return b
}

// useArchive changes the archive while the keepers give that answer about their cluster id.
func (r *rig) useArchive(cluster string, failure error) error {
	guard := owner.New(owner.Config{
		Server: r.stoppedServer(), Dir: r.dir, Group: ordersGroup, Logger: r.log,
		Cluster: func(context.Context) (string, error) { return cluster, failure },
		Peers:   func(context.Context) ([]string, error) { return nil, nil },
	})
	return guard.Wrap(r.repository()).Delete(r.t.Context(), "orders/object")
}
