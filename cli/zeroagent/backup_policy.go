package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/transport/api"
)

// policyLook is the time between two looks at a waiting policy, and at the files of its secrets.
const policyLook = time.Second

// policyFollower runs the agent's backups, and starts them anew when the group's policy changes.
type policyFollower struct {
	host    *host
	flags   *options
	binlogs *backup.Binlogs // of the first run; passes its calls on to the current one
	current atomic.Pointer[backupRun]
	wake    chan struct{}
	probes  chan struct{} // a token for each running probe
	lostAt  time.Time     // when the stored policy was found unreadable

	mu     sync.Mutex
	wanted api.BackupOrder
}

// openBackups sets up the archive of binary logs, and with a storage also full backups.
func (h *host) openBackups(o *options) (*backup.Binlogs, error) {
	shortened := o.admitRetention(h.Log.Named("backup"))
	f := &policyFollower{host: h, flags: o, wake: make(chan struct{}, 1), probes: make(chan struct{}, maxProbes)}
	var err error
	if f.wanted, err = o.savedPolicy(); err != nil {
		h.Log.Named("backup").Warn("the backup policy is unknown until a keeper sends it", "error", err)
		f.lostAt = time.Now()
	}
	first, err := f.open(f.wanted)
	if err != nil {
		return nil, err
	}
	f.binlogs = first.binlogs
	f.current.Store(first)
	h.loops = append(h.loops, f.run)
	if shortened > 0 {
		h.loops = append(h.loops, abandonable(func(ctx context.Context) { f.logExpiry(ctx, shortened) }))
	}
	h.openDisks(f)
	h.agent.ReportArchive(func() api.Archive { return f.current.Load().report() })
	agent.Serve(h.agent, api.FollowBackupPolicy, f.follow, "id")
	agent.Answer(h.agent, api.ProbeBackupStorage, f.probe, "token", "step")
	agent.Answer(h.agent, api.CountExpiry, f.countExpiry, "id")
	agent.Serve(h.agent, api.BackupDatasource, func(_ context.Context, order api.BackupDatasourceRequest) error {
		if backups := f.current.Load().backups; backups != nil {
			return refusal(backups.Start(order.ID))
		}
		return refusal(backup.ErrNoStorage)
	}, "id")
	agent.Serve(h.agent, api.CancelBackup, func(_ context.Context, order api.BackupDatasourceRequest) error {
		if backups := f.current.Load().backups; backups != nil {
			return refusal(backups.Cancel(order.ID))
		}
		return refusal(backup.ErrNoStorage)
	}, "id")
	agent.Serve(h.agent, api.DoubtBackups, func(ctx context.Context, order api.BackupDoubts) error {
		if backups := f.current.Load().backups; backups != nil {
			return refusal(backups.Doubt(ctx, order))
		}
		return refusal(backup.ErrNoStorage)
	}, "hostGroup")
	return f.binlogs, nil
}

func (o *options) savedPolicy() (api.BackupOrder, error) {
	return agent.Files(o.data).ReadBackupPolicy()
}

// under returns the options with a policy's values in place of the flags that were not given.
func (o *options) under(order api.BackupOrder, given func(flag string) bool) (*options, error) {
	p := order.Policy
	if !p.Enabled {
		return o, nil
	}
	if o.backup.storage.Elsewhere(p) {
		return nil, fmt.Errorf("the agent has its own --backup-storage %s: name that repository, or remove the agent's backup settings and restart it", o.backup.storage.Location)
	}
	under := *o
	b := &under.backup
	b.policy, b.keyless, b.storage = p, nil, b.storage.Under(order)
	b.continuous = b.continuous || !given("backup-continuous")
	fill := func(flag string, value *time.Duration, with time.Duration) {
		if !given(flag) {
			*value = with
		}
	}
	fill("backup-every", &b.every, p.Every)
	fill("backup-offset", &b.offset, p.Offset)
	fill("backup-retention", &b.retention, p.Retention)
	fill("backup-drill-every", &b.drills.every, p.DrillEvery)
	fill("backup-drill-offset", &b.drills.offset, p.DrillOffset)
	fill("binlog-retention", &b.binlogRetention, cmp.Or(p.PurgeAfter, b.binlogRetention))
	b.offset, b.drills.offset = b.offset%max(b.every, 1), b.drills.offset%max(b.drills.every, 1)
	return &under, under.validateBackup()
}

// open falls back on the flags if the policy is unusable, because the group's writes need the agent.
func (f *policyFollower) open(order api.BackupOrder) (*backupRun, error) {
	o, err := f.flags.under(order, f.host.Given)
	if err != nil {
		f.host.Log.Named("backup").Error("cannot follow the group's backup policy", "error", err)
		o, order.ID = new(*f.flags), api.NoBackupPolicy
		o.backup.policyFails = true
	}
	return openRun(f.host, o, order.ID)
}

// follow stores a policy. The heartbeats name it once it is in force.
func (f *policyFollower) follow(_ context.Context, order api.BackupOrder) error {
	if _, err := f.flags.under(order, f.host.Given); err != nil {
		return refusal(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if order.ID == f.wanted.ID {
		return nil
	}
	if err := agent.Files(f.flags.data).WriteBackupPolicy(order); err != nil {
		return refusal(fmt.Errorf("store the backup policy: %w", err))
	}
	f.wanted = order
	select {
	case f.wake <- struct{}{}:
	default:
	}
	return nil
}

func (f *policyFollower) run(ctx context.Context) {
	log := f.host.Log.Named("backup")
	stop := f.current.Load().start(ctx)
	defer func() { stop() }()
	for tick := time.Tick(policyLook); f.awaitLook(ctx, tick); {
		f.mu.Lock()
		order := f.wanted
		f.mu.Unlock()
		if !f.due(order) {
			continue
		}
		stop()
		next, err := f.open(order)
		if err != nil {
			log.Error("cannot start the backups with the new policy", "error", err)
			continue
		}
		f.binlogs.Redirect(next.binlogs)
		f.current.Store(next)
		stop = next.start(ctx)
		log.Info("the backup policy has changed", "policy", next.id, "storage", next.options.backup.storage.Location)
	}
}

// awaitLook returns false when ctx ends. The end of a full backup ends the wait too, because under a short schedule the next
// backup would begin before the tick.
func (f *policyFollower) awaitLook(ctx context.Context, tick <-chan time.Time) bool {
	select {
	case <-ctx.Done():
	case <-tick:
	case <-f.wake:
	case <-f.current.Load().copied:
	}
	return ctx.Err() == nil
}

// due reports whether to start a new run now. A full backup may finish first, unless the storage changes.
func (f *policyFollower) due(order api.BackupOrder) bool {
	now := f.current.Load()
	if now.id == order.ID && !now.stopped && !now.options.backup.policyFails {
		if !order.Policy.Enabled {
			return false
		}
		if secrets, err := now.options.backup.storage.Fingerprint(os.LookupEnv, now.options.dev); err != nil || secrets == now.secrets {
			return false // the keys in memory serve while their file is away
		}
	}
	next, err := f.flags.under(order, f.host.Given)
	if err != nil {
		return false // the leader repeats its order, and gets the error
	}
	return now.stopped || !now.copying.Load() || next.backup.storage.Location != now.options.backup.storage.Location
}
