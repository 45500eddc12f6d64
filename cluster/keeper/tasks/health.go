package tasks

import (
	"fmt"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Problems returns the lines of `zeroctl status` about clones and backups.
func Problems(env *feature.Env, state *fsm.State) (list []string) {
	for _, v := range views(env, state) {
		list = append(list, v.problems()...)
	}
	return list
}

func (v view) problems() (list []string) {
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	for _, address := range v.group.Datasources {
		if v.running(address, api.TaskClone) != "" {
			add("datasource %s of host group %s is being rebuilt: `zeroctl clone status %s` shows the progress", address, v.group.Name, address)
		}
	}
	for _, address := range v.broken() {
		add("datasource %s of host group %s needs a rebuild: %s", address, v.group.Name, v.advice(address))
	}
	if t := v.failedBackup(); t != nil {
		add("the last full backup of host group %s did not succeed on %s: %s", v.group.Name, t.Key.Address, t.Outcome.Error)
	}
	return list
}

// advice names the command that rebuilds a broken server, and says why auto_clone has not run it.
func (v view) advice(address string) string {
	text := fmt.Sprintf("run `zeroctl clone start %s --force`", address)
	if v.group.Settings.AutoClone {
		_, err := v.planAuto(address)
		if err == nil {
			return "auto_clone is starting"
		}
		_, why := api.CodeOf(err)
		text += "; auto_clone waits: " + why
	}
	if last := v.recent(address); len(last) > 0 && wentWrong(last[0].Outcome) {
		text += "; the last clone's error: " + last[0].Outcome.Error
	}
	return text
}

func wentWrong(o fsm.Outcome) bool { return o.State == fsm.TaskFailed || o.State == fsm.TaskLost }

// failedBackup returns the last full backup if it went wrong. An agent that has given up backups does not count.
func (v view) failedBackup() *fsm.Task {
	for _, t := range v.tasks {
		switch s := v.servers[t.Key.Address]; {
		case t.Key.Kind != fsm.TaskBackup:
		case t.Outcome.State == fsm.TaskDone:
			return nil
		case wentWrong(t.Outcome) && (s.Tasks.CanBackup || !s.fresh):
			return t
		}
	}
	return nil
}

// Health returns how many servers of a host group wait for a rebuild, and whether the last full backup went wrong.
func Health(env *feature.Env, state *fsm.State, g *fsm.HostGroup) (broken int, backupFailed bool) {
	v := viewOf(env, state, g)
	return len(v.broken()), v.failedBackup() != nil
}
