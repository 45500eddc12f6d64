package tasks

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Problems returns a line for each of [Findings].
func Problems(env *feature.Env, state *fsm.State) (list []string) {
	return finding.Lines(Findings(env, state))
}

// Findings returns what an operator should check about clones and backups.
func Findings(env *feature.Env, state *fsm.State) (list []api.Finding) {
	for _, v := range views(env, state) {
		list = append(list, v.findings()...)
	}
	return list
}

func (v view) findings() (list []api.Finding) {
	name := v.group.Name
	add := func(f api.Finding) {
		f.Group = name
		list = append(list, f)
	}
	for _, address := range v.group.Datasources {
		if v.running(address, api.TaskClone) != "" {
			writes := ""
			if v.closedFor(address) && v.primaryClosed() {
				writes = ", and the primary is read-only until then, because no replica acknowledges"
			}
			add(finding.RebuildRunning.About(address, "server %s of host group %s is being rebuilt%s: `zeroctl clone status %s` shows the progress",
				address, name, writes, address))
		}
		if lacks := v.cloneLacks(address); lacks != "" {
			add(finding.CloneLacksRows.About(address, "the last clone left server %s of host group %s without %s", address, name, lacks))
		}
		if clones := v.history(address, fsm.TaskClone); len(clones) > 0 && clones[0].Auto && clones[0].By != byFilling && clones[0].Outcome.State == fsm.TaskDone {
			if ended := time.Unix(0, clones[0].Ended); v.now.Sub(ended) < rebuiltLately {
				done := finding.RebuildDone.About(address, "auto_clone has replaced the data of server %s of host group %s at %s, so writes that only this server had are in no database now",
					address, name, ended.UTC().Format(time.RFC3339))
				if saved := v.show(clones[0]).Saved; saved != "" {
					done = done.Advise("If you miss a write, read the binary logs in %s on that host.", saved)
				}
				add(done)
			}
		}
	}
	for _, address := range v.broken() {
		if v.servers[address].Empty {
			advice := "it can be cloned once the group has a primary with data"
			if !v.servers[v.primary()].Empty {
				advice = v.advice(address)
			}
			add(finding.ServerEmpty.About(address, "server %s of host group %s is empty, and takes no part until it is cloned: %s", address, name, advice))
			continue
		}
		needed := finding.RebuildNeeded.About(address, "server %s of host group %s needs a rebuild: %s", address, name, v.advice(address))
		if _, err := v.planAuto(address); err == nil {
			add(needed.Advise("Wait for the clone."))
			continue
		}
		add(needed.With(finding.Zeroctl("clone", "start", address, "--force")))
	}
	if t := v.failedBackup(); t != nil {
		add(finding.BackupFailed.About(name, "the last full backup of host group %s did not succeed on %s: %s", name, t.Key.Address, t.Outcome.Error))
	}
	if t := v.stoppedBackups(); t != nil {
		add(finding.BackupStopped.About(name, "host group %s had a full backup at %s, and the agent of its primary %s has no backup repository now",
			name, time.Unix(0, t.Ended).UTC().Format(time.RFC3339), v.primary()))
	}
	if why, _ := v.outdated(); why != "" {
		add(finding.BackupOutdated.About(name, "host group %s needs a newer full backup, because %s", name, why))
	}
	if filters := v.logFilters(); filters != "" {
		add(finding.BackupFiltered.About(name, "the primary of host group %s has %s: a restore lacks the writes that this keeps out of the binary log, "+
			"and may stop at a later write that needs them", name, filters))
	}
	return list
}

// rebuiltLately is how long an automatic rebuild is noted. It outlasts a weekend.
const rebuiltLately = 4 * 24 * time.Hour

// cloneLacks names the tables whose rows a server's recent clone lacks.
func (v view) cloneLacks(address string) string {
	for _, t := range v.history(address, fsm.TaskClone) {
		if t.Outcome.State == fsm.TaskDone && v.now.Sub(time.Unix(0, t.Ended)) < rebuiltLately {
			return v.show(t).Lacks
		}
	}
	return ""
}

// missed is how long a group that has ended its backups on all agents is reminded of them.
const missed = 7 * 24 * time.Hour

// stoppedBackups returns the last full backup if the primary's agent has lost its storage. Then nobody audits the archive.
func (v view) stoppedBackups() *fsm.Task {
	if primary := v.servers[v.primary()]; !primary.fresh || primary.Tasks.CanBackup || v.group.IsFrozen() {
		return nil
	}
	others := slices.ContainsFunc(v.group.Datasources, func(address string) bool { return v.servers[address].fresh && v.servers[address].Tasks.CanBackup })
	for _, t := range v.tasks {
		if v.group.NamedByOperator() && t.Committed < v.group.Committed { // a rebuilt site serves before it resumes its backups
			break
		}
		if t.Key.Kind == fsm.TaskBackup && t.Outcome.State == fsm.TaskDone && (others || v.now.Sub(time.Unix(0, t.Ended)) < missed) {
			return t
		}
	}
	return nil
}

// logFilters describes the filters of the primary's binary log, if its agent has a backup storage.
func (v view) logFilters() string {
	primary := v.servers[v.primary()]
	if !primary.fresh || !primary.Tasks.CanBackup || primary.Clients == nil {
		return ""
	}
	var list []string
	for _, name := range []string{"binlog_do_db", "binlog_ignore_db"} {
		if value := primary.Clients.Filters[name]; value != "" {
			list = append(list, name+"="+value)
		}
	}
	return strings.Join(list, " and ")
}

// advice names the command that rebuilds a broken server, and says why auto_clone has not run it.
func (v view) advice(address string) string {
	text := fmt.Sprintf("run `zeroctl clone start %s --force`", address)
	if v.group.Settings.AutoClone || v.resumes(address) {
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
