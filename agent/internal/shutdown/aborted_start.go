package shutdown

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	abortLook = 100 * time.Millisecond
	// othersFirst is the time in which a supervisor may repeat an aborted start, before the agent does.
	othersFirst = 2 * time.Second
)

// AbortedStart brings back a replaced MariaDB primary that refuses to truncate its binary log. The server does so at every start
// with init_rpl_role=SLAVE if a write that cannot be rolled back follows a prepared transaction. A plain start commits both.
type AbortedStart struct {
	Server   *health.Server
	Memory   *rolestate.Store
	RoleLock *rolelock.Lock
	Restart  func(ctx context.Context, dataDir string) error // nil: the agent cannot start the server
	Log      hclog.Logger

	startDue atomic.Bool
}

// Run looks for aborted starts until ctx ends. It repeats such a start once, because MariaDB's systemd unit does not.
func (a *AbortedStart) Run(ctx context.Context) {
	failing := false
	for wait.Tick(ctx, abortLook) {
		err := a.Look(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			a.Log.Error("the server may not start until init_rpl_role is removed from the file of --server-conf", "error", err)
		}
		failing = err != nil
		if a.startDue.Swap(false) && a.Restart != nil && wait.Sleep(ctx, othersFirst) {
			a.startAgain(ctx)
		}
	}
}

// Look removes init_rpl_role from the server's options if a start with it was aborted.
func (a *AbortedStart) Look(ctx context.Context) error {
	if now := a.Server.Status(); !now.Dead || now.Clone.Suspended || !now.Memory.Lost() {
		return nil
	}
	truncates, err := a.Memory.Truncates()
	if !truncates {
		return err
	}
	aborted, unknown := recoveryAborted(a.Memory.Get())
	if !aborted && unknown == nil {
		return nil
	}
	_, release, err := a.RoleLock.Take(ctx, rolelock.Reconcile)
	if err != nil {
		return err
	}
	defer release()
	if err := a.Memory.EndTruncation(); err != nil {
		return err
	}
	if unknown != nil { // a plain start is always safe, but an operator may want the server down
		a.Log.Info("the server was shut down or has aborted its start: its next start truncates no binary log", "unknown", unknown)
		return nil
	}
	a.Log.Warn("the server has aborted its crash recovery: its next start keeps the whole binary log, so unacknowledged transactions will be errant")
	a.startDue.Store(true)
	return nil
}

func (a *AbortedStart) startAgain(ctx context.Context) {
	m := a.Memory.Get()
	aborted, err := recoveryAborted(m)
	if aborted && a.Server.BeginRestart() {
		defer a.Server.EndRestart()
		a.Log.Info("starting the database server again", "datasource", m.Address)
		err = a.Restart(ctx, m.DataDir)
	}
	if err != nil && ctx.Err() == nil {
		a.Log.Error("the database server was not started again: see its error log, and start it", "datasource", m.Address, "error", err)
	}
}

// recoveryAborted reports whether the server's last process has exited by itself without finishing crash recovery. It judges by
// files, because the agent may have missed that process. An error means that the exit may also have been a shutdown.
func recoveryAborted(m rolestate.Memory) (bool, error) {
	if m.DataDir == "" || !cleanedUp(m.DataDir) {
		return false, nil
	}
	crashed, err := needsRecovery(m)
	if !crashed && err == nil || mysql.Runs(m.DataDir) {
		return false, nil
	}
	return crashed, err
}

// cleanedUp reports whether the files are gone that MariaDB deletes at its exit, and that a crash or a kill leaves.
// Either may be configured to lie elsewhere.
func cleanedUp(dataDir string) bool {
	for _, name := range []string{"ddl_recovery.log", "ibtmp1"} {
		if _, err := os.Lstat(filepath.Join(dataDir, name)); !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	return true
}

// needsRecovery reports whether the last binary log is still marked as in use.
func needsRecovery(m rolestate.Memory) (bool, error) {
	// The logs may lie outside a data directory that an operator is replacing. Every server that has run leaves this file.
	if _, err := os.Lstat(filepath.Join(m.DataDir, "multi-master.info")); err != nil {
		return false, err
	}
	path, err := LastLog(m.BinlogIndex, m.DataDir)
	if err != nil {
		return false, err
	}
	file, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer file.Close()
	head, err := binlog.NewReader(file) // encrypt_binlog leaves the first event readable
	if err != nil {
		return false, fmt.Errorf("%s: %w", path, err)
	}
	return head.InUse(), nil
}
