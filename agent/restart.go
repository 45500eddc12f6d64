package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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

// restartFile exists from just before an ordered restart stops the server until the server was started.
const restartFile = "restarting.json"

// stoppedServer is the content of restartFile.
type stoppedServer struct {
	ID      string `json:"id"`
	DataDir string `json:"dataDir"`
}

// restarter restarts a replica's server when the keepers order it. It takes the server as a clone does: the server leaves
// the record first, so that no failover waits for it.
type restarter struct {
	*Agent
	bounce func(ctx context.Context, dataDir string, stop bool) error
	orders chan string // the id of the accepted order
}

// ServeRestarts lets the keepers order restarts of the server. restart starts the server in dataDir if it is down, and stops
// it first if stop is set. Call ServeRestarts before Run.
func (a *Agent) ServeRestarts(restart func(ctx context.Context, dataDir string, stop bool) error) {
	r := &restarter{Agent: a, bounce: restart, orders: make(chan string, 1)}
	Serve(a, api.RestartDatasource, r.accept, "id")
	a.loops = append(a.loops, r.run)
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
	if !r.server.BeginRestart() {
		return api.Errorf(api.TaskInProgress, "%s: %s", r.db.Address(), r.server.Status().Clone.Why())
	}
	r.report(order.ID, api.TaskRunning, "leaving the record", nil)
	r.orders <- order.ID // BeginRestart admits one order at a time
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
	r.finishInterrupted(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-r.orders:
			r.end(id, r.restart(ctx, id))
		}
	}
}

// finishInterrupted starts a server that the previous agent process stopped for a restart.
func (r *restarter) finishInterrupted(ctx context.Context) {
	var was stoppedServer
	switch found, err := durable.ReadJSON(r.path(), &was); {
	case err != nil:
		r.log.Error("a restart was interrupted, and its file is unreadable: start the server if it is down", "error", err)
	case found:
		r.report(was.ID, api.TaskRunning, "starting", nil)
		err := r.bounce(ctx, was.DataDir, false)
		r.conclude(was.ID, errors.Join(errors.New("the agent was restarted meanwhile"), err, os.Remove(r.path())))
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
	stopped := stoppedServer{ID: id, DataDir: r.server.DataDir()}
	if err := durable.WriteJSON(r.path(), stopped); err != nil {
		return fmt.Errorf("note the restart: %w", err)
	}
	r.log.Info("restarting the database server", "datasource", r.db.Address(), "id", id)
	r.report(id, api.TaskRunning, "restarting", nil)
	err := r.bounce(ctx, stopped.DataDir, true)
	if ctx.Err() != nil && err != nil {
		return err // the next agent finds the file
	}
	if err == nil {
		_, err = r.server.Probe(ctx) // the report of the end must not come with the state before the restart
	}
	return errors.Join(err, os.Remove(r.path()))
}

// standAside suspends the agent once the server is a replica that no failover needs (R19).
func (r *restarter) standAside(ctx context.Context) error {
	if err := cmp.Or(r.isReplica(), r.unrecorded()); err != nil { // leaving the record needs the turn
		return err
	}
	_, release, err := r.turn.Take(ctx, rolelock.Clone)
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

// end gives the server back to the level.
func (r *restarter) end(id string, err error) {
	r.conclude(id, err)
	r.server.EndRestart()
	r.contact.Hurry()
}

func (r *restarter) conclude(id string, err error) {
	if err != nil {
		r.log.Error("the restart of the database server failed", "datasource", r.db.Address(), "id", id, "error", err)
		r.report(id, api.TaskFailed, "", err)
		return
	}
	r.report(id, api.TaskDone, "", nil)
}

func (r *restarter) report(id, state, phase string, err error) {
	report := api.TaskReport{ID: id, Kind: api.TaskRestart, State: state, Phase: phase}
	if err != nil {
		report.Error = err.Error()
	}
	r.Report(report)
	r.contact.Hurry()
}

func (r *restarter) path() string { return filepath.Join(r.cfg.DataDir, restartFile) }
