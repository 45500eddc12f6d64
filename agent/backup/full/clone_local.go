package full

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/tablelist"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/internal/fullcopy"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// confirmLimit is how long a backup waits for the primary to show all transactions of the copy.
	confirmLimit = 5 * time.Second
	// leftoverPause lies between attempts to remove the copy of a killed agent.
	leftoverPause = 10 * time.Second
)

// cloneLocal is the copier for MySQL. The server writes a copy to the local disk, which then goes to the storage.
type cloneLocal struct{ *Backups }

func (b cloneLocal) copy(ctx context.Context, a backup.Archive, m *Manifest, task *api.TaskReport) (err error) {
	has, err := b.cfg.Server.Contents(ctx)
	if err != nil {
		return err
	}
	settings, err := b.cfg.Server.DataSettings(ctx)
	if err != nil {
		return err
	}
	local := &fullcopy.Local{Login: b.cfg.Login, Seals: a.Keys.Recipients() != ""}
	if local.Keys, err = mysql.KeyFinder(ctx, b.cfg.Server)(); err != nil {
		return err
	}
	if local.Dir, err = b.scratch(has.DataDir); err != nil {
		return err
	}
	if err := errors.Join(b.removeLeftover(ctx), local.Remove()); err != nil {
		return err
	}
	if err := statefile.FullBackupCopy.In(b.cfg.Dir).Write(local.Dir); err != nil {
		b.cfg.Logger.Warn("a restart during this full backup would leave its copy on the disk until the next one", "error", err)
	}
	defer func() {
		if err := b.forget(local.Remove()); err != nil {
			b.cfg.Logger.Warn("cannot remove the local copy", "error", err)
		}
	}()
	if err := local.Prepare(ctx, has.Layout, m.Version); err != nil {
		return err
	}
	if err := b.clone(ctx, local, m, task); err != nil {
		return err
	}
	faultpoint.Reach("backup/cloned")
	set, err := local.Recover(ctx, settings.Options)
	if err != nil {
		return err
	}
	if err := b.confirm(ctx, set); err != nil {
		return err
	}
	m.Source = &Source{HadKeyring: local.Keys.File != "", memory: local.Memory}
	if local.MasterKeys != nil {
		if m.Source.MasterKeys, err = a.Keys.Seal(local.MasterKeys.Text()); err != nil {
			return err
		}
	}
	names := tablelist.List{}
	for _, name := range local.Names {
		names.Add(name[0], name[1])
	}
	if err := m.setNames(a, names); err != nil {
		return err
	}
	m.Format, m.GTID = backup.MySQLFormat, set.String()
	return b.upload(ctx, a, m, task, func(ctx context.Context, w io.Writer) error { return local.Pack(ctx, w) })
}

// scratch returns the directory for the copy. MySQL refuses one inside its data directory.
func (b cloneLocal) scratch(dataDir string) (string, error) {
	if b.cfg.Scratch != "" {
		return filepath.Abs(filepath.Join(b.cfg.Scratch, "zero-backup-"+store.Name(b.cfg.Server.Address())))
	}
	dir, err := filepath.EvalSymlinks(dataDir)
	return dir + ".zero-backup", err
}

// clone is the only step that uses the server, and so the only one that gives way to a switch.
func (b cloneLocal) clone(ctx context.Context, local *fullcopy.Local, m *Manifest, task *api.TaskReport) error {
	ctx, release, err := b.cfg.Lend(ctx)
	if err != nil {
		return err
	}
	defer release()
	err = fullcopy.Around(ctx, b.cfg.Server, b.cfg.Logger, func() error { return local.Clone(ctx, b.progress(task)) })
	if err != nil {
		return err
	}
	m.Provenance, err = b.cfg.Server.Provenance(ctx)
	m.Ended = time.Now().UTC()
	return err
}

// confirm waits until the primary shows every transaction of the copy. A replica can have one that the primary still hides,
// because no acknowledgement has arrived. A failover may then give that transaction up.
func (b cloneLocal) confirm(ctx context.Context, set gtid.Set) error {
	for end := time.Now().Add(confirmLimit); ; {
		shown, err := b.shown(ctx)
		if err == nil && shown.Covers(set) {
			return nil
		}
		if err == nil {
			err = fmt.Errorf("the copy has %.200s, which the primary does not show", set.Minus(shown))
		}
		if time.Now().After(end) || !wait.Sleep(ctx, watchInterval) {
			return fmt.Errorf("the backup does not count, because a failover could give up some of its transactions: %w: see zeroctl status, and repeat the backup", err)
		}
	}
}

// shown returns the primary's gtid_executed.
func (b cloneLocal) shown(ctx context.Context) (gtid.Set, error) {
	if _, primary, err := b.cfg.Group(); err != nil || !primary {
		return b.cfg.Server.WriterExecuted(ctx)
	}
	own, err := b.cfg.Server.Provenance(ctx) // the primary may be fenced
	if err != nil {
		return gtid.Unknown(err), err
	}
	return gtid.Parse(own.State)
}

// removeLeftover deletes the copy that a killed agent has left.
func (b *Backups) removeLeftover(ctx context.Context) error {
	local := &fullcopy.Local{Login: b.cfg.Login}
	if found, err := statefile.FullBackupCopy.In(b.cfg.Dir).Read(&local.Dir); err != nil {
		b.cfg.Logger.Warn("the place of an interrupted backup's local copy is unknown", "error", err)
		return b.forget(nil)
	} else if !found {
		return nil
	}
	if err := b.forget(local.Abandon(ctx)); err != nil {
		return fmt.Errorf("remove the local copy of an interrupted backup: %w", err)
	}
	return nil
}

// forget removes the note of a local copy, unless the removal of that copy has failed.
func (b *Backups) forget(failure error) error {
	if failure != nil {
		return failure
	}
	return statefile.FullBackupCopy.In(b.cfg.Dir).Remove()
}
