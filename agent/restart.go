package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

// restartFile holds a restart's id, from just before the server is stopped until it was started.
const restartFile = "restarting.json"

// restarter restarts a replica's server when the keepers order it. It takes the server as a clone does: the server leaves
// the record first, so that no failover waits for it.
type restarter struct {
	*Agent
	bounce func(ctx context.Context, dataDir string) error
	orders chan string // the id of the accepted order
}

// ServeRestarts lets the keepers order restarts of the server. restart stops the server in dataDir if it runs, and starts
// it. Call ServeRestarts before Run.
//
// A restart that the previous process left unfinished is done again, because its server may be down or still stopping.
func (a *Agent) ServeRestarts(restart func(ctx context.Context, dataDir string) error) {
	r := &restarter{Agent: a, bounce: restart, orders: make(chan string, 1)}
	Serve(a, api.RestartDatasource, r.accept, "id")
	a.loops = append(a.loops, r.run)
	var id string
	found, err := durable.ReadJSON(r.path(), &id)
	if found && err == nil {
		err = r.begin(id)
	}
	if err != nil {
		a.log.Error("an interrupted restart cannot go on: start the server if it is down", "error", errors.Join(err, r.forget()))
	}
}

func (r *restarter) accept(_ context.Context, order api.RestartDatasourceRequest) error {
	r.mu.Lock()
	known := slices.ContainsFunc(r.reports, func(t api.TaskReport) bool { return t.Kind == api.TaskRestart && t.ID == order.ID })
	r.mu.Unlock()
	if known {
		return nil
	}
	if err := r.isReplica(); err != nil {
		return err
	}
	return r.begin(order.ID)
}

// begin makes the server unfit, and hands the restart to run.
func (r *restarter) begin(id string) error {
	if !r.server.BeginRestart() {
		return api.Errorf(api.TaskInProgress, "%s: %s", r.db.Address(), r.server.Status().Clone.Why())
	}
	r.report(api.TaskReport{ID: id, State: api.TaskRunning, Phase: "leaving the record"})
	r.orders <- id // BeginRestart admits one order at a time
	return nil
}

func (r *restarter) isReplica() error {
	switch p := r.place(); {
	case p.group == "":
		return api.Errorf(api.TaskRefused, "no keeper names a host group for %s", r.db.Address())
	case p.primary == r.db.Address():
		return api.Errorf(api.TaskRefused, "%s is the primary of %s: switch to another server first", r.db.Address(), p.group)
	}
	return nil
}

func (r *restarter) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-r.orders:
			err := r.restart(ctx, id)
			if err != nil && ctx.Err() != nil {
				return // the next process finds the file
			}
			r.end(id, errors.Join(err, r.forget()))
		}
	}
}

func (r *restarter) restart(ctx context.Context, id string) error {
	r.backups.recall(errors.New(health.UnderRestart))
	for until := time.Now().Add(suspendWait); ; {
		err := r.standAside(ctx)
		if err == nil {
			break
		}
		if errors.Is(err, &api.Error{Code: api.TaskRefused}) || time.Now().After(until) || !wait.Sleep(ctx, suspendLook) {
			return err
		}
	}
	defer r.resume()
	if err := durable.WriteJSON(r.path(), id); err != nil {
		return fmt.Errorf("note the restart: %w", err)
	}
	r.log.Info("restarting the database server", "datasource", r.db.Address(), "id", id)
	r.report(api.TaskReport{ID: id, State: api.TaskRunning, Phase: "restarting"})
	if err := r.bounce(ctx, r.server.DataDir()); err != nil {
		return err
	}
	_, err := r.server.Probe(ctx) // the report of the end must not come with the state before the restart
	return err
}

// standAside suspends the agent once the server is a replica that no failover needs (R19).
func (r *restarter) standAside(ctx context.Context) error {
	if err := cmp.Or(r.isReplica(), r.unrecorded()); err != nil { // leaving the record needs the role lock
		return err
	}
	_, release, err := r.roleLock.Take(ctx, rolelock.Clone)
	if err != nil {
		return err
	}
	defer release()
	m := r.memory.Get()
	m.HighWater = r.server.Status().HighWater.String() // R27: the mark outlives the relay log
	if err := cmp.Or(r.isReplica(), r.unrecorded(), r.remember(m)); err != nil {
		return err
	}
	r.server.SetSuspended(true)
	return nil
}

// end reports the outcome, and lets the server join the record again.
func (r *restarter) end(id string, err error) {
	outcome := api.TaskReport{ID: id, State: api.TaskDone}
	if err != nil {
		r.log.Error("the restart of the database server failed", "datasource", r.db.Address(), "id", id, "error", err)
		outcome.State, outcome.Error = api.TaskFailed, err.Error()
	}
	r.server.EndRestart()
	r.report(outcome)
}

func (r *restarter) report(t api.TaskReport) {
	t.Kind = api.TaskRestart
	r.Report(t)
	r.contact.Hurry()
}

// forget removes restartFile durably, so that a power failure repeats no restart.
func (r *restarter) forget() error {
	if err := os.Remove(r.path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.SyncDir(r.cfg.DataDir)
}

func (r *restarter) path() string { return filepath.Join(r.cfg.DataDir, restartFile) }
