package restarter

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/internal/tasks"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// Config is what a Restarter needs.
type Config struct {
	Address   string                                          // of the server
	Dir       string                                          // the agent's data directory
	Restart   func(ctx context.Context, dataDir string) error // stops the server if it runs, and starts it
	Server    *health.Server
	Suspender interface {
		CheckReplica() error
		SuspendForRestart(context.Context) (resume func(), err error)
		SuspendHeldPrimary(context.Context) (resume func(), err error)
	}
	Backups interface{ Cancel(why error) bool }
	Reports *tasks.Reports
	Hurry   func()             // requests a heartbeat
	Grants  func() []api.Grant // the keepers' newest; nil: a restart waits for no transaction
	Log     hclog.Logger
}

// Restarter carries out one ordered restart at a time.
type Restarter struct {
	cfg    Config
	orders chan string // the id of the accepted order
}

// New accepts again a restart that the previous process left unfinished, because the server may be down or still stopping.
func New(cfg Config) *Restarter {
	r := &Restarter{cfg: cfg, orders: make(chan string, 1)}
	var id string
	found, err := r.file().Read(&id)
	if found && err == nil {
		err = r.begin(id)
	}
	if err != nil {
		r.cfg.Log.Error("an interrupted restart cannot go on: start the server if it is down", "error", errors.Join(err, r.file().Remove()))
	}
	return r
}

// Accept takes an order and returns at once; heartbeats report the outcome. A repeated order restarts nothing.
func (r *Restarter) Accept(_ context.Context, order api.RestartDatasourceRequest) error {
	if r.cfg.Reports.Has(api.TaskRestart, order.ID) {
		return nil
	}
	if err := r.cfg.Suspender.CheckReplica(); err != nil && !(renewsUUID(order.ID) && r.cfg.Server.State().Fenced()) {
		return err
	}
	return r.begin(order.ID)
}

// begin makes the server unfit, and hands the restart to Run.
func (r *Restarter) begin(id string) error {
	if !r.cfg.Server.BeginRestart() {
		return api.Errorf(api.TaskInProgress, "%s: %s", r.cfg.Address, r.cfg.Server.Status().Clone.Why())
	}
	r.report(api.TaskReport{ID: id, State: api.TaskRunning, Phase: "leaving the record"})
	r.orders <- id // BeginRestart admits one order at a time
	return nil
}

// Run carries out the accepted orders until ctx ends.
func (r *Restarter) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-r.orders:
			err := r.restart(ctx, id)
			if err != nil && ctx.Err() != nil {
				return // the next process finds the file
			}
			r.end(id, errors.Join(err, r.file().Remove()))
		}
	}
}

func (r *Restarter) restart(ctx context.Context, id string) error {
	r.cfg.Backups.Cancel(errors.New(health.UnderRestart))
	r.awaitReaders(ctx)
	suspend := r.cfg.Suspender.SuspendForRestart
	if renewsUUID(id) && r.cfg.Suspender.CheckReplica() != nil {
		suspend = r.cfg.Suspender.SuspendHeldPrimary
	}
	resume, err := suspend(ctx)
	if err != nil {
		return err
	}
	defer resume()
	if err := r.file().Write(id); err != nil {
		return fmt.Errorf("note the restart: %w", err)
	}
	if dir := r.cfg.Server.DataDir(); renewsUUID(id) && dir != "" { // MySQL reads the file only at its start
		if err := os.Remove(filepath.Join(dir, "auto.cnf")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("drop the server_uuid: %w", err)
		}
	}
	r.cfg.Log.Info("restarting the database server", "datasource", r.cfg.Address, "id", id)
	r.report(api.TaskReport{ID: id, State: api.TaskRunning, Phase: "restarting"})
	if err := r.cfg.Restart(ctx, r.cfg.Server.DataDir()); err != nil {
		return err
	}
	_, err = r.cfg.Server.Probe(ctx) // the report of the end must not come with the state before the restart
	return err
}

// readersWait bounds the wait for read-only transactions, and readersLook is the pause between two looks at the grants.
const readersWait, readersLook = 30 * time.Second, 50 * time.Millisecond

// awaitReaders lets the proxies' read-only transactions end, because not each of them can move to the primary.
func (r *Restarter) awaitReaders(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readersWait)
	defer cancel()
	for r.cfg.Grants != nil && slices.ContainsFunc(r.cfg.Grants(), func(g api.Grant) bool { return g.InUse }) {
		if !wait.Sleep(ctx, readersLook) {
			r.cfg.Log.Warn("the restart waits no longer for read-only transactions", "datasource", r.cfg.Address)
			return
		}
	}
}

// end reports the outcome, and lets the server join the record again.
func (r *Restarter) end(id string, err error) {
	outcome := api.TaskReport{ID: id, State: api.TaskDone}
	if err != nil {
		r.cfg.Log.Error("the restart of the database server failed", "datasource", r.cfg.Address, "id", id, "error", err)
		outcome.State, outcome.Error = api.TaskFailed, err.Error()
	}
	r.cfg.Server.EndRestart()
	r.report(outcome)
}

func (r *Restarter) report(t api.TaskReport) {
	t.Kind = api.TaskRestart
	r.cfg.Reports.Add(t)
	r.cfg.Hurry()
}

// file holds a restart's id, from just before the server is stopped until it was started.
func (r *Restarter) file() statefile.File { return statefile.Restarting.In(r.cfg.Dir) }

func renewsUUID(id string) bool { return strings.HasPrefix(id, api.NewUUIDRestart) }
