package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// storageGrace is how long a stopping agent waits for its storage. The next agent must resume the lease before the
	// lease ends, and a backup survives a kill at any point.
	storageGrace = 200 * time.Millisecond
	// changeGrace is that time for a new policy. It outlasts a drill that is being stopped.
	changeGrace = 20 * time.Second

	settingsLook = 20 * time.Second
)

// backupRun is the backups under one set of options. It has loops, closers and metrics of its own.
type backupRun struct {
	host
	Registry *runMetrics
	options  *options
	id       string // of the policy
	secrets  string // their fingerprint
	stopped  bool

	binlogs *backup.Binlogs
	backups *full.Backups // nil without a storage
	drills  func() api.Drills

	copying  atomic.Bool
	copied   chan struct{} // gets a token when a full backup ends
	filtered atomic.Bool
	settings atomic.Pointer[seenSettings]
}

// seenSettings is the digest of the server's settings, and when the agent saw it change.
type seenSettings struct {
	Digest    string `json:"digest"`
	ChangedMS int64  `json:"changedMs"`
}

func openRun(parent *host, o *options, id string) (_ *backupRun, err error) {
	h := &backupRun{host: *parent, Registry: &runMetrics{Registerer: parent.Registry}, options: o, id: id, copied: make(chan struct{}, 1)}
	h.loops, h.closers = nil, nil
	defer func() {
		if err != nil {
			h.release()
		}
	}()
	var storage store.Store
	var gap func()
	guard := h.archiveGuard(o)
	if err := o.backup.keyless; err != nil {
		h.Log.Named("backup").Warn("this agent cannot run restore tests of encrypted backups until it restarts with its private key", "error", err)
	}
	if o.backup.policy.Enabled {
		if h.secrets, err = o.backup.storage.Fingerprint(os.LookupEnv, o.dev); err != nil {
			return nil, err
		}
		h.loops = append(h.loops, h.agent.AfterRenewal(h.watchServer))
	}
	if o.canBackup() {
		unguarded, err := o.openStorage()
		if err != nil {
			return nil, err
		}
		guarded := guard.Wrap(unguarded)
		storage, h.closers = guarded, append(h.closers, unguarded)
		h.loops = append(h.loops,
			func(ctx context.Context) { store.WatchVersions(ctx, unguarded, h.agent.WarnOfVersions) },
			func(ctx context.Context) { guarded.Watch(ctx, h.agent.WarnOfStorage) })
		if err := errors.Join(h.openSnapshots(o, storage), h.openFullBackups(o, storage)); err != nil {
			return nil, err
		}
		gap, h.drills = h.backups.Recheck, h.openDrills(o, storage)
	}
	h.binlogs, err = backup.New(backup.Config{
		Server: h.db, Switching: h.agent.Switching, Needs: h.agent.BinlogNeeds, Report: h.reportBinlogs,
		Storage: storage, Keys: o.backup.keys, Continuous: o.backup.continuous, Retention: o.backup.binlogRetention, PurgeAfter: o.backup.policy.PurgeAfter,
		Expires: h.expires, Dir: o.data, Logger: h.Log.Named("binlog"), Registry: h.Registry,
		Group: h.groupName, Unfiltered: h.agent.Unfiltered, Guard: func(s store.Store) store.Store { return guard.Wrap(s) }, Gap: gap,
	})
	if err != nil {
		return nil, err
	}
	h.loops = append(h.loops, h.agent.AfterRenewal(h.binlogs.Run))
	return h, nil
}

// expires is false on the primary, whose server keeps its binary logs also for a replica outside the group that is away.
func (h *backupRun) expires() bool {
	_, primary, err := h.agent.Group()
	return err == nil && !primary && !h.options.backup.policyFails
}

// archiveGuard also keeps a server that has moved to another host group out of its former policy's storage.
func (h *host) archiveGuard(o *options) *owner.Guard {
	p := o.backup.policy
	return owner.New(owner.Config{
		Server: h.db, Dir: o.data, Cluster: h.agent.ClusterID, Peers: h.peers, Logger: h.Log.Named("backup"),
		// Each of two sites continues the other's history, so that proves nothing.
		Exclusive: func() bool { return o.backup.exclusive || p.Enabled || agent.SiteRoleOf(h.agent).Role != "" },
		Group: func() (string, error) {
			name, err := h.writableGroup()
			if err == nil && p.Enabled && name != p.HostGroup {
				return "", fmt.Errorf("the agent has the backup policy of host group %s, and waits for that of %s", p.HostGroup, name)
			}
			return name, err
		},
	})
}

func (h *backupRun) openFullBackups(o *options, storage store.Store) (err error) {
	h.backups, err = full.New(full.Config{
		Server: h.db, Login: o.backupLogin(), Storage: storage, Keys: o.backup.keys, Dir: o.data, Group: h.agent.Group, Lend: h.agent.Lend,
		Every: o.backup.every, Offset: o.backup.offset, Retention: o.backup.retention, Logger: h.Log.Named("backup"), Registry: h.Registry,
		Scratch: o.backup.scratch, Unfiltered: h.agent.Unfiltered,
		Report: func(r api.TaskReport) {
			h.agent.Report(r)
			h.noteBackup(r)
		},
		Archived: func() time.Time { asOf, _ := h.binlogs.Archived(); return asOf },
		Follows:  func() bool { return agent.SiteRoleOf(h.agent).Role == api.SiteStandby },
		Stored:   func() string { return h.binlogs.Status().Archived },
	})
	if err == nil {
		h.loops = append(h.loops, h.backups.Run)
	}
	return err
}

func (h *backupRun) noteBackup(r api.TaskReport) {
	running := r.State == api.TaskRunning
	h.copying.Store(running)
	if !running {
		select {
		case h.copied <- struct{}{}:
		default:
		}
	}
}

// start runs the loops. stop gives up on a loop that hangs on its storage.
func (h *backupRun) start(process context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(process)
	done := make(chan struct{})
	go func() { defer close(done); h.run(ctx) }()
	return sync.OnceFunc(func() {
		cancel()
		select {
		case <-done:
		case <-process.Done():
		case <-time.After(changeGrace):
		}
		abandonable(func(context.Context) { <-done })(ctx)
		h.stopped = true
		h.release()
	})
}

// abandonable lets the process exit although a loop hangs on its storage.
func abandonable(loop func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		done := make(chan struct{})
		go func() { defer close(done); loop(ctx) }()
		<-ctx.Done()
		select {
		case <-done:
		case <-time.After(storageGrace):
		}
	}
}

func (h *backupRun) release() {
	h.close()
	for _, c := range h.Registry.added {
		h.Registry.Unregister(c)
	}
	h.agent.WarnOfStorage("")
	h.agent.WarnOfVersions("")
	h.agent.WarnOfSnapshots("")
}

// report joins the audit of the storage with the state of continuous mode.
func (h *backupRun) report() api.Archive {
	purgeError := fmt.Sprintf("%.500s", h.binlogs.PurgeError())
	if h.backups == nil {
		return api.Archive{Policy: h.id, PurgeError: purgeError}
	}
	report := h.backups.WithBase(h.backups.Audit())
	report.Policy, report.PurgeError = h.id, purgeError
	report.Expiry = cmp.Or(h.options.backup.unconfirmed, report.Expiry)
	report.Recipients, report.Drills = string(h.options.backup.keys.Recipients()), h.drills()
	if asOf, failure := h.binlogs.Archived(); !asOf.IsZero() && !h.filtered.Load() {
		report.AgeMS, report.Error = new(time.Since(asOf).Milliseconds()), failure
	}
	if seen := h.settings.Load(); seen != nil {
		report.Settings, report.SettingsChangedMS = seen.Digest, seen.ChangedMS
	}
	return report
}

// watchServer notices changed settings. It also excuses a filtered or delayed replica from the archive, because a policy
// reaches every server of its group.
func (h *backupRun) watchServer(ctx context.Context) {
	log, files := h.Log.Named("backup"), agent.Files(h.options.data)
	var seen seenSettings
	if err := files.ReadBackupSettings(&seen); err != nil {
		log.Warn("the server's earlier settings are unknown", "error", err)
	}
	for pause := time.Duration(0); wait.Sleep(ctx, pause); pause = settingsLook {
		look, cancel := context.WithTimeout(ctx, settingsLook)
		h.filtered.Store(errors.Is(h.agent.Unfiltered(look), mysql.ErrFiltered))
		settings, err := h.db.DataSettings(look)
		cancel()
		if err != nil {
			log.Debug("cannot read the server's settings", "error", err) // a full backup fails with this error
			continue
		}
		if digest := full.SettingsDigest(settings); digest != seen.Digest {
			if seen.Digest != "" {
				seen.ChangedMS = time.Now().UnixMilli()
			}
			seen.Digest = digest
			if err := files.WriteBackupSettings(seen); err != nil {
				log.Warn("a restart may forget the server's settings", "error", err)
			}
		}
		h.settings.Store(new(seen))
	}
}

// runMetrics notes a run's metrics, because the next run registers the same names.
type runMetrics struct {
	prometheus.Registerer
	added []prometheus.Collector
}

func (m *runMetrics) MustRegister(collectors ...prometheus.Collector) {
	m.Registerer.MustRegister(collectors...)
	m.added = append(m.added, collectors...)
}
