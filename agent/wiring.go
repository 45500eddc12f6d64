package agent

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/activation"
	"github.com/zerokeeper/zero/agent/internal/backuplock"
	"github.com/zerokeeper/zero/agent/internal/clients"
	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/failsafe"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/reconcile"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/shutdown"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/internal/suspend"
	"github.com/zerokeeper/zero/agent/mysql"
)

// open builds the components, each after those that it needs. now measures hangs and the pauses between attempts.
func open(cfg Config, now func() time.Time) (*Agent, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	store, err := rolestate.Open(cfg.DataDir, cfg.Database.Address(), cfg.ServerConf, cfg.Logger)
	if err != nil {
		return nil, err
	}
	boot := rolestate.BootID()
	promises, err := failsafe.OpenPromises(cfg.DataDir, boot, store.Fresh())
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	a := &Agent{
		cfg: cfg, log: cfg.Logger, incarnation: newIncarnation(), memory: store, promises: promises, files: statefile.Open(cfg.DataDir, cfg.Logger),
		alarms: health.NewAlarms(cfg.Database.Address(), cfg.Logger), contact: keepers.NewContact(cfg.CallTimeout), lag: -1,
	}
	a.db, a.lacks = adapt(cfg.Database)
	a.db.ExpectFlavor(rememberedFlavor(store.Get()))
	var pid int
	a.lease, pid = lease.Open(lease.Config{
		Dir: cfg.DataDir, Boot: boot, Guard: cfg.Guard, Promised: promises.Left, Hurry: a.contact.Hurry, Alarms: a.alarms, Log: a.log,
	}, store.Get())
	a.wireMemoryTables()
	a.wireHealth(pid, now)
	a.permit = writePermit{lease: a.lease, server: a.server, dir: cfg.DataDir}
	if err := a.wireReplication(boot, now); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	a.failsafe = failsafe.New(failsafe.Config{
		Memory: store, Promises: promises, Lease: a.lease, Server: a.server, Restarts: a.restarts, Log: a.log,
		Won:     func(m rolestate.Memory) { a.reconciler.WantWritable(m) },
		Fencing: func() bool { return a.fences.Fencing() },
	})
	a.wireStandby(now)
	a.wireBinlogCut()
	a.wireRoleChanges()
	fencer := &lease.Fencer{Lease: a.lease, Database: a.db, Server: a.server, EndBackups: func() { a.backups.Cancel(ErrSwitch) }, Log: a.log}
	a.loops = append(a.loops, fencer.Run, a.lease.KeepGuard, a.failsafe.Run, store.KeepHighWater, store.KeepRelayLogSynced, a.files.Run, a.reconciler.Run)
	a.wireRehearsal()
	a.handlers = a.handlerTable()
	a.serveComparisons()
	if db, own := cfg.Database.(*mysql.Server); own {
		a.wireAdoption(db)
		a.wireUpstream(db)
		inner := (*database.Server)(db)
		inner.Shared().Stops.Open(cfg.DataDir, a.log)
		a.reconciler.ReleaseApplier, a.reconciler.Fences = inner.Shared().Stops.ReleaseApplier, inner.Shared().Fences.Load
		a.reconciler.PassOver = inner.MySQL().PassOver
		a.watchLocks(inner)
		a.loops = append(a.loops, func(ctx context.Context) { a.backlog.Watch(ctx, a.server.Status, db.Backlog, a.alarms) })
		a.watchOrphans(inner)
		a.watchReports(inner)
		a.watchFences(fencer, db)
		a.watchDumpThreads(inner)
		a.loops = append(a.loops, a.firstWriter(db).Run)
		a.wireSocketUnits(db.Socket())
		fencer.Starting = func(ctx context.Context) bool {
			p, err := db.Attach(ctx, a.server.DataDir())
			return err == nil && lease.Unreachable(p.PID)
		}
		a.witness = fenceWitness{a, db}
		fencer.Witness = a.witness
		a.follower.Accounts = db
		announcer := &shutdown.Announcer{
			Dir: cfg.DataDir, Boot: boot, Status: a.server.Status, Contact: a.contact, Log: a.log, PowersOff: activation.PowersOff,
			Applier: shutdown.Applier{RoleLock: &a.roleLock, Interrupt: db.InterruptApplier, Log: a.log},
		}
		a.loops = append(a.loops, announcer.Run)
		a.loops = append(a.loops, (&shutdown.Watcher{Database: db, Server: a.server, Log: a.log}).Run)
	}
	return a, nil
}

func (a *Agent) wireHealth(pid int, now func() time.Time) {
	a.server = health.New(health.Config{
		Database: a.db, Heartbeats: a.contact, Lease: a.lease, Memory: a.memory, RoleLock: &a.roleLock, Alarms: a.alarms, Log: a.log,
		Now: now, Timeout: a.cfg.StateTimeout, PID: pid, Answered: a.serverAnswered, Checked: a.serverChecked,
		RehearseEvery: a.cfg.RehearseEvery, Dir: a.cfg.DataDir,
	})
	a.closedLog = shutdown.NewClosedLog(a.server, a.contact.Hurry, a.log)
	a.aborted = &shutdown.AbortedStart{Server: a.server, Memory: a.memory, RoleLock: &a.roleLock, Log: a.log}
	a.loops = append(a.loops, a.server.Watch, a.server.WatchProcess, a.closedLog.Run, a.aborted.Run)
	if !a.lacks.logins {
		a.logins = &health.Logins{Database: a.db, Grants: a.contact.Grants, Alarms: a.alarms, Log: a.log, Every: a.cfg.RehearseEvery}
		a.loops = append(a.loops, a.logins.Run)
	}
	if !a.lacks.view {
		trouble := func() error { return a.server.Status().Trouble }
		cfg := clients.Config{
			Database: a.db, Dir: a.cfg.DataDir, Lease: a.toWrite(a.lease), Trouble: trouble, Alarms: a.alarms, Log: a.log,
			Timeout: a.cfg.StateTimeout, Every: a.cfg.RehearseEvery, Hurry: a.contact.Hurry,
		}
		if db, own := a.cfg.Database.(*mysql.Server); own {
			cfg.InheritScheduler = func(ctx context.Context, may mysql.Permit, stopped bool) error {
				return (*database.Server)(db).Greeted().InheritScheduler(ctx, may, stopped)
			}
		}
		a.clients = clients.New(cfg)
		a.loops = append(a.loops, a.clients.Run)
		a.watchTables()
	}
}

func (a *Agent) wireReplication(boot string, now func() time.Time) error {
	env := replication.Env{Address: a.db.Address(), Server: a.server, Keepers: a.contact, Alarms: a.alarms, Log: a.log, Now: now}
	a.restarts = &replication.Restarts{
		Env: env, Database: unless[replication.RestartDatabase](a.lacks.restarts, a.db), Memory: a.memory, Dir: a.cfg.DataDir, Boot: boot,
	}
	if db, own := a.cfg.Database.(*mysql.Server); own {
		a.restarts.LastRecovery = func(ctx context.Context) (int64, error) { return mysql.LastRecovery(ctx, db) }
		a.loops = append(a.loops, func(ctx context.Context) { replication.TendReceiver(ctx, env, db, &a.roleLock) })
	}
	a.restarts.Load()
	a.ignoring.Load(a.cfg.DataDir, a.log)
	a.released.Load(env, a.cfg.DataDir, a.db.ManagesSemiSync)
	a.follower = &replication.Follower{
		Env: env, Database: a.db, Repairs: unless[replication.RepairDatabase](a.lacks.repairs, a.db),
		Restarts: a.restarts, Vouch: a.memory.Vouch, SetParked: a.lease.SetParked, Dir: a.cfg.DataDir, CanClone: a.cfg.CanClone,
	}
	a.semiSync = &replication.SemiSync{
		Env: env, Database: a.db, Replicas: unless[replication.ReplicaDatabase](a.lacks.replicas, a.db), Memory: a.memory, RoleLock: &a.roleLock,
		Promised: a.promises.Left, Timeout: a.cfg.RoleTimeout,
	}
	if !a.lacks.sessions {
		a.loops = append(a.loops, func(ctx context.Context) { a.strangers.Watch(ctx, env, a.db) })
	}
	return a.follower.LoadClaims()
}

// wireRoleChanges builds the components that change the server without an order of a switch.
func (a *Agent) wireRoleChanges() {
	a.locator = keepers.Locator{Contact: a.contact, Memory: a.memory, Ordered: a.failsafe.Newest}
	a.backups = &backuplock.Holders{Database: a.db, Server: a.server, Contact: a.contact, Locator: a.locator, Log: a.log}
	a.suspender = &suspend.Suspender{
		Database: a.db, RoleLock: &a.roleLock, Memory: a.memory, Remember: a.remember, Server: a.server, Alarms: a.alarms,
		Contact: a.contact, Locator: a.locator, Backups: a.backups, Follower: a.follower, Dir: a.cfg.DataDir,
		Log: a.log, RoleTimeout: a.cfg.RoleTimeout,
	}
	a.reconciler = reconcile.New(reconcile.Config{
		Database: a.db, NoTLS: a.lacks.tls, Permit: a.permit, RoleLock: &a.roleLock, Memory: a.memory, Remember: a.remember,
		Contact: a.contact, Server: a.server, Alarms: a.alarms, Logins: a.logins, Failsafe: a.failsafe, Promote: a.promote, Standby: a.standby,
		Follower: a.follower, SemiSync: a.semiSync, Restarts: a.restarts, Log: a.log, RoleTimeout: a.cfg.RoleTimeout,
		Examines: func(r *mysql.Replication) bool { return a.ownAccounts.Examines(r) }, // KeepOwnAccounts comes later
	})
}

// serverAnswered passes the state of a successful check to those who track the server's history.
func (a *Agent) serverAnswered(ctx context.Context, s mysql.State) {
	if s.Empty || a.server.Status().Clone.Rewinding {
		return
	}
	if a.released.Look(s, a.contact.Grants()) {
		a.contact.Hurry()
	}
	a.lookForCut(s)
	if a.clients != nil && s.Open() {
		a.clients.SawScheduler(s.EventScheduler)
	}
	if a.memory.Get().Admits(s) { // this writes redo.json, and the checks must go on to report a stalled disk
		a.redoWrite.Run(func() { a.restarts.Look(ctx, s) })
		return
	}
	a.redoWrite.Wait()
	a.restarts.Look(ctx, s)
}

// serverChecked follows every check of the server, also a failed one.
func (a *Agent) serverChecked() {
	a.warnOfHungDisk()
	a.closedLog.Look()
	a.reconciler.Wake()
	a.cutter.Record.NoteShutdown(a.server.Status())
	a.cutter.Wake()
}

func newIncarnation() string {
	var random [8]byte
	rand.Read(random[:]) // never fails
	return hex.EncodeToString(random[:])
}
