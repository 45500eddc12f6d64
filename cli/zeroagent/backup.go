package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/owner"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/storage"
	"github.com/zerokeeper/zero/transport/api"
)

type backupOptions struct {
	user, password string // the password is a reference
	storage        storage.Settings
	keys           *crypt.Keys // set by validateBackup
	keyless        error       // why keys lacks the private key

	scratch string

	continuous, exclusive    bool
	binlogRetention          time.Duration
	every, offset, retention time.Duration

	snapshots snapshotOptions
	drills    drillOptions
}

func (b *backupOptions) flags() []settings.Flag {
	b.user, b.binlogRetention = "zero_backup", 7*24*time.Hour
	return slices.Concat([]settings.Flag{
		{Name: "backup-user", Value: &b.user, Arg: "name", Usage: "account for full backups, and for clones of MariaDB"},
		{Name: "backup-password-ref", Value: &b.password, Arg: "reference", Usage: "password of --backup-user: ${file:/path} or ${env:NAME} (default: a backup logs in as --user)"},
	}, b.storage.Flags(), b.snapshots.flags(), []settings.Flag{
		{Name: "backup-continuous", Value: &b.continuous, Usage: "archive the binary log while the server writes it"},
		{Name: "backup-exclusive", Value: &b.exclusive, Usage: "mark the archive, so that a restored copy gets a new server_id, and takes the archive only through zeroctl backup adopt"},
		{Name: "backup-every", Value: &b.every, Usage: "time between the group's full backups, the same on all its agents; 0: no schedule"},
		{Name: "backup-offset", Value: &b.offset, Usage: "shift of the schedule: 3h with --backup-every 24h means 03:00 UTC"},
		{Name: "backup-retention", Value: &b.retention, Usage: "how far back restores stay possible; older backups are deleted; 0: delete nothing"},
		{Name: "backup-scratch-dir", Value: &b.scratch, Arg: "directory", Usage: "where MySQL writes the copy for a full backup (default: beside its data directory)"},
		{Name: "binlog-retention", Value: &b.binlogRetention, Usage: "age below which the agent purges no binary log from the server"},
	}, b.drills.flags())
}

func (o *options) validateBackup() error {
	b := &o.backup
	if _, err := o.backupLogin().Password(); err != nil {
		return fmt.Errorf("--backup-password-ref: %w", err)
	}
	if err := b.readKeys(); err != nil {
		return err
	}
	if err := b.drills.validate(o.canBackup()); err != nil {
		return err
	}
	if err := b.snapshots.validate(); err != nil {
		return err
	}
	if info, err := os.Stat(b.scratch); b.scratch != "" && (err != nil || !info.IsDir()) {
		return fmt.Errorf("--backup-scratch-dir %q: want a directory that exists", b.scratch)
	}
	switch {
	case b.binlogRetention < 0 || b.retention < 0:
		return errors.New("--binlog-retention and --backup-retention: want 0 or more")
	case b.every != 0 && b.every < time.Second:
		return fmt.Errorf("--backup-every %v: want at least 1s, or 0 for no schedule", b.every)
	case b.offset < 0 || b.offset > 0 && b.offset >= b.every:
		return fmt.Errorf("--backup-offset %v: want 0 or more, and less than --backup-every", b.offset)
	case b.storage.Location != "":
		storage, err := o.openStorage()
		if err != nil {
			return err
		}
		return storage.Close()
	case b.continuous || b.every != 0 || b.retention != 0 || b.storage.Given():
		return errors.New("--backup-continuous, --backup-every, --backup-retention, --backup-identity-ref and the --backup-s3 flags need --backup-storage")
	}
	return nil
}

// readKeys goes on without a key file that has gone. Only drills need it, and the group's failover needs the agent.
func (b *backupOptions) readKeys() (err error) {
	if b.keys, err = b.storage.Keys(os.LookupEnv); errors.Is(err, fs.ErrNotExist) {
		b.keyless = err
		b.keys, err = b.storage.PublicKeys()
	}
	return err
}

func (o *options) openStorage() (store.Store, error) {
	return o.backup.storage.Open(os.LookupEnv, o.dev)
}

func (o *options) canBackup() bool { return o.backup.storage.Location != "" }

func (o *options) backupLogin() mariabackup.Login {
	login := mariabackup.Login{Socket: o.socket, Address: o.mysql, User: o.user, Password: o.secret(o.password)}
	if o.backup.password != "" {
		login.User, login.Password = o.backup.user, o.secret(o.backup.password)
	}
	return login
}

// openBackups sets up the archive of binary logs, and with a storage also full backups.
func (h *host) openBackups(o *options) (binlogs *backup.Binlogs, err error) {
	var storage store.Store
	var gap func()
	guard := owner.New(owner.Config{
		Server: h.db, Dir: o.data, Group: h.writableGroup, Cluster: h.agent.ClusterID, Peers: h.peers, Logger: h.Log.Named("backup"),
		Exclusive: func() bool { return o.backup.exclusive },
	})
	if err := o.backup.keyless; err != nil {
		h.Log.Named("backup").Warn("this agent cannot drill encrypted backups until it restarts with its private key", "error", err)
	}
	if o.canBackup() {
		if storage, err = o.openStorage(); err != nil {
			return nil, err
		}
		h.closers = append(h.closers, storage)
		unguarded, guarded := storage, guard.Wrap(storage)
		h.loops = append(h.loops, abandonable(func(ctx context.Context) { store.WatchVersions(ctx, unguarded, h.agent.WarnOfVersions) }))
		h.loops = append(h.loops, abandonable(func(ctx context.Context) { guarded.Watch(ctx, h.agent.WarnOfStorage) }))
		storage = guarded
		if err := h.openSnapshots(o, storage); err != nil {
			return nil, err
		}
		backups, err := h.openFullBackups(o, storage, func() *backup.Binlogs { return binlogs }) // set below
		if err != nil {
			return nil, err
		}
		gap = backups.Recheck
		drills := h.openDrills(o, storage)
		h.agent.ReportArchive(func() api.Archive {
			report := archiveReport(backups, binlogs, o.backup.keys)
			report.Drills = drills()
			return report
		})
	}
	binlogs, err = backup.New(backup.Config{
		Server: h.db, Switching: h.agent.Switching, Needs: h.agent.BinlogNeeds, Report: h.reportBinlogs,
		Storage: storage, Keys: o.backup.keys, Continuous: o.backup.continuous, Retention: o.backup.binlogRetention, Dir: o.data, Logger: h.Log.Named("binlog"), Registry: h.Registry,
		Group: h.groupName, Unfiltered: agent.MayArchive(h.agent), Guard: func(s store.Store) store.Store { return guard.Wrap(s) }, Gap: gap,
	})
	if err != nil {
		return nil, err
	}
	h.loops = append(h.loops, abandonable(binlogs.Run))
	return binlogs, nil
}

// archiveReport joins the audit of the storage with the state of continuous mode.
func archiveReport(backups *full.Backups, binlogs *backup.Binlogs, keys *crypt.Keys) api.Archive {
	report := backups.Audit()
	report.Recipients = string(keys.Recipients())
	if asOf, failure := binlogs.Archived(); !asOf.IsZero() {
		report.AgeMS, report.Error = new(time.Since(asOf).Milliseconds()), failure
	}
	return report
}

func (h *host) groupName() (string, error) {
	name, _, err := h.agent.Group()
	return name, err
}

// writableGroup names the host group whose archive this process may change. At the start it waits the few seconds for which
// Sole is undecided, because an error would count as a failed backup.
func (h *host) writableGroup() (string, error) {
	err := h.agent.Sole()
	for ; errors.Is(err, api.ErrNotReady); err = h.agent.Sole() {
		time.Sleep(redialMost)
	}
	if err != nil {
		return "", err
	}
	return h.groupName()
}

// peers returns the addresses of the group's other datasources.
func (h *host) peers(ctx context.Context) (addresses []string, _ error) {
	needs, err := h.agent.BinlogNeeds(ctx)
	for _, need := range needs {
		addresses = append(addresses, need.Address)
	}
	return addresses, err
}

func (h *host) openFullBackups(o *options, storage store.Store, binlogs func() *backup.Binlogs) (*full.Backups, error) {
	backups, err := full.New(full.Config{
		Server: h.db, Login: o.backupLogin(), Storage: storage, Keys: o.backup.keys, Dir: o.data, Group: h.agent.Group, Lend: h.agent.Lend, Report: h.agent.Report,
		Every: o.backup.every, Offset: o.backup.offset, Retention: o.backup.retention, Logger: h.Log.Named("backup"), Registry: h.Registry,
		Scratch: o.backup.scratch, Unfiltered: h.agent.Unfiltered,
		Archived: func() time.Time { asOf, _ := binlogs().Archived(); return asOf },
		Stored:   func() string { return binlogs().Status().Archived },
	})
	if err != nil {
		return nil, err
	}
	h.loops = append(h.loops, abandonable(backups.Run))
	agent.Serve(h.agent, api.BackupDatasource, func(_ context.Context, order api.BackupDatasourceRequest) error {
		return refusal(backups.Start(order.ID))
	}, "id")
	return backups, nil
}

// storageGrace is how long a stopping agent waits for its storage.
const storageGrace = 200 * time.Millisecond

// abandonable lets the process exit although a loop hangs on its storage. The next agent must resume the lease before the
// lease ends, and a backup survives a kill at any point.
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

// reportBinlogs tells the keepers about a backup of binary logs. A mere flush has no id, and is not recorded.
func (h *host) reportBinlogs(j backup.Job) {
	state := api.TaskDone
	switch {
	case j.ID == "":
		return
	case j.Running:
		state = api.TaskRunning
	case j.Error != "":
		state = api.TaskFailed
	}
	h.agent.Report(api.TaskReport{ID: j.ID, Kind: api.TaskBinlog, State: state, Phase: j.Phase, Bytes: j.Bytes, Position: j.LastGTID, Location: j.Storage, Error: j.Error})
}
