package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/crypt"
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
	policy  api.BackupPolicy // zero unless the options are under one
	// policyFails means that the group has a policy that the agent cannot follow. The binary logs wait for it.
	policyFails bool

	continuous, exclusive    bool
	binlogRetention          time.Duration
	every, offset, retention time.Duration
	confirmedRetention       time.Duration
	unconfirmed              string // why retention is 0 in spite of the flag

	snapshots snapshotOptions
	drills    drillOptions
}

func (b *backupOptions) flags() []settings.Flag {
	b.user, b.binlogRetention, b.exclusive = "zero_backup", 7*24*time.Hour, true
	return slices.Concat([]settings.Flag{
		{Name: "backup-user", Value: &b.user, Arg: "name", Usage: "account for full backups, and for clones of MariaDB"},
		{Name: "backup-password-ref", Value: &b.password, Arg: "reference", Usage: "password of --backup-user: ${file:/path} or ${env:NAME} (default: a backup logs in as --user)"},
	}, b.storage.Flags(), b.snapshots.flags(), []settings.Flag{
		{Name: "backup-continuous", Value: &b.continuous, Usage: "archive the binary log while the server writes it"},
		{Name: "backup-exclusive", Value: &b.exclusive, Former: "false", Usage: "mark the archive, so that a restored copy gets a new server_id, and takes the archive only through zeroctl backup adopt"},
		{Name: "backup-every", Value: &b.every, Long: true, Usage: "time between the group's full backups, the same on all its agents; 0: no schedule"},
		{Name: "backup-offset", Value: &b.offset, Usage: "shift of the schedule: 3h with --backup-every 24h means 03:00 UTC"},
		{Name: "backup-retention", Value: &b.retention, Long: true, Usage: "how far back restores stay possible; older backups are deleted; 0: delete nothing"},
		{Name: "backup-retention-confirmed", Value: &b.confirmedRetention, Usage: "repeat a new --backup-retention below 24h here, or it deletes nothing"},
		{Name: "backup-scratch-dir", Value: &b.scratch, Arg: "directory", Usage: "where MySQL writes the copy for a full backup (default: beside its data directory)"},
		{Name: "binlog-retention", Value: &b.binlogRetention, Usage: "age below which the agent purges no binary log that has not expired"},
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
	login := mariabackup.Login{Socket: o.socket, Address: o.mysql, User: o.user, Password: o.agentPassword}
	if o.backup.password != "" {
		login.User, login.Password = o.backup.user, o.secret(o.backup.password)
	}
	return login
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
