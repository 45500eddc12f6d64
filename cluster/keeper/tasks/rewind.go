package tasks

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// rewindPause follows the first failure of a clone or a backup after a rewind. It is short, because writes may be closed.
const rewindPause = 5 * time.Second

// RewindPlan lists the servers that a rewind of restored would abandon, and says why one would not be rebuilt.
func RewindPlan(env *feature.Env, state *fsm.State, g *fsm.HostGroup, restored string) (list []api.RewindServer) {
	v := viewOf(env, state, g)
	for _, address := range g.Datasources {
		if address != restored {
			list = append(list, api.RewindServer{Address: address, Waits: reason(v.rebuildable(address))})
		}
	}
	return list
}

// Abandoned lists a group's servers of the history that a rewind gave up, with the state of their rebuilds.
func Abandoned(env *feature.Env, state *fsm.State, g *fsm.HostGroup) (list []api.RewindServer) {
	v := viewOf(env, state, g)
	for _, address := range v.abandoned() {
		s := api.RewindServer{Address: address}
		if t := state.Task(fsm.TaskKey{Address: address, Kind: fsm.TaskClone, ID: v.running(address, api.TaskClone)}); t != nil {
			s.Clone = new(v.show(t).TaskReport)
		} else {
			_, err := v.planRebuild(address)
			s.Waits = reason(err)
		}
		list = append(list, s)
	}
	return list
}

// RewindBackup returns the newest full backup that the keepers have ordered since a group's last rewind, or the zero value.
// waits says why no such backup runs or is done.
func RewindBackup(env *feature.Env, state *fsm.State, g *fsm.HostGroup) (_ api.TaskReport, waits string) {
	v := viewOf(env, state, g)
	if t := v.rewindBackup(); t != nil {
		return v.show(t).TaskReport, ""
	}
	_, err := v.planBackup()
	return api.TaskReport{}, reason(err)
}

// firstRebuild reports whether a rewind keeps writes closed until the next clone ends. g may be nil.
func firstRebuild(g *fsm.HostGroup) bool {
	return g != nil && g.Rewind.Closed && !g.MayDegrade() && len(g.History.Abandoned) >= len(g.Datasources)-1
}

func reason(err error) string {
	if err == nil {
		return ""
	}
	_, why := api.CodeOf(err)
	return why
}

// abandoned lists the servers of the old history. Those that may acknowledge come first, because writes wait for one.
func (v view) abandoned() []string {
	var first, last []string
	for _, address := range v.group.Datasources {
		switch {
		case !v.group.History.Abandons(address):
		case v.servers[address].apartAfterRebuild == "":
			first = append(first, address)
		default:
			last = append(last, address)
		}
	}
	return append(first, last...)
}

// rebuildable fails for a server that only an operator may rebuild, or that cannot be rebuilt now.
func (v view) rebuildable(address string) error {
	switch s := v.servers[address]; {
	case s.apart == fsm.ApartHandsOff:
		return refused("%s is in maintenance mode", address)
	case !s.fresh:
		return refused("the agent of %s is silent: start it, or remove the server with `zeroctl server remove`", address)
	case !s.Tasks.CanClone:
		return refused("the agent of %s is not set up for clones", address)
	}
	return v.operatorsOwn(address)
}

// sinceRewind drops the tasks of the old history.
func (v view) sinceRewind(all []*fsm.Task) []*fsm.Task {
	return slices.DeleteFunc(slices.Clone(all), func(t *fsm.Task) bool { return t.Committed < v.group.History.Rewound })
}

// planRebuild returns the donor for an abandoned server. The operator has asked for the rewind, so auto_clone does not matter.
// Maintenance and the brake count again once the rewind is over.
func (v view) planRebuild(address string) (string, error) {
	var held error
	if !v.group.Rewind.IsOpen() {
		held = v.unheld()
	}
	if v.cloning(address) {
		return "", v.oneAtATime(address)
	}
	if err := cmp.Or(v.rebuildable(address), held, v.retry(v.sinceRewind(v.recent(address)))); err != nil {
		return "", err
	}
	return v.plan(address, "")
}

// retry fails during the pause after the newest of the tasks, and quotes that task's error.
func (v view) retry(tried []*fsm.Task) error {
	err := v.pauseAfter(tried, rewindPause)
	if err != nil && tried[0].Outcome.Error != "" {
		return refused("%s; its error: %s", reason(err), tried[0].Outcome.Error)
	}
	return err
}

// backupsSinceRewind omits the agents' own backups, whose reports may come from before the rewind.
func (v view) backupsSinceRewind() []*fsm.Task {
	return slices.DeleteFunc(v.sinceRewind(v.tasks), func(t *fsm.Task) bool { return t.Key.Kind != fsm.TaskBackup || !t.Ordered() })
}

// rewindBackup returns the newest of those backups if it runs or is done, otherwise nil.
func (v view) rewindBackup() *fsm.Task {
	if all := v.backupsSinceRewind(); len(all) > 0 && (all[0].Running() || all[0].Outcome.State == fsm.TaskDone) {
		return all[0]
	}
	return nil
}

// planBackup returns the server for a rewind's full backup. The rebuilds go first, so that one replica serves both and the
// primary's commits do not pause.
func (v view) planBackup() (string, error) {
	for _, address := range v.group.Datasources {
		if v.running(address, api.TaskBackup) != "" {
			return "", refused("the full backup waits for another one, of %s", address)
		}
		if _, err := v.planRebuild(address); v.group.History.Abandons(address) && err == nil || v.cloning(address) {
			return "", refused("the full backup waits for the rebuild of %s", address)
		}
	}
	if err := v.retry(v.backupsSinceRewind()); err != nil {
		return "", err
	}
	return v.backupSource("")
}

// cloning reports whether a server's clone runs according to its agent or to the record.
func (v view) cloning(address string) bool {
	return v.running(address, api.TaskClone) != "" || slices.ContainsFunc(v.history(address, fsm.TaskClone), (*fsm.Task).Running)
}

// followRewind starts the next task that a rewind needs: a rebuild, or the full backup.
func (f *Feature) followRewind(ctx context.Context, term uint64, v view) error {
	for _, address := range v.abandoned() {
		if donor, err := v.planRebuild(address); err == nil { // the findings show the reason otherwise
			return f.launch(ctx, term, v, v.startTask(fsm.TaskClone, address, donor, v.group.Rewind.Target.Noun()))
		}
	}
	if v.group.Rewind.State != fsm.RewindFinishing || v.rewindBackup() != nil {
		return nil
	}
	if address, err := v.planBackup(); err == nil {
		return f.launch(ctx, term, v, v.startTask(fsm.TaskBackup, address, "", v.group.Rewind.Target.Noun()))
	}
	return nil
}
