package stops

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Job is work that is under way.
type Job struct {
	Work    Work
	Address string // of its server; empty: it concerns the whole group
	ID      string // under which the agent reports it, if that is known
	Donor   string // of a clone
}

var taskKinds = map[string]Work{api.TaskClone: Clone, api.TaskBackup: Backup, api.TaskRestart: Restart}

// jobs lists all that is under way, beginning with what concerns the whole group.
func (g Group) jobs() []Job {
	list := groupJobs(g.HostGroup)
	for _, address := range g.Datasources {
		list = append(list, g.jobsOn(address)...)
	}
	return list
}

func groupJobs(g *fsm.HostGroup) (list []Job) {
	add := func(work Work, holds bool) {
		if holds {
			list = append(list, Job{Work: work})
		}
	}
	add(frozen, g.IsFrozen())
	add(switching, g.OpenSwitch != "")
	add(rewindSwaps, g.Rewind.Holds() && (g.Rewind.Undecided() || g.Rewind.Disturbs()))
	add(rewindUndecided, g.Rewind.Undecided())
	add(rewindHolds, g.Rewind.Holds())
	add(Rewind, g.Rewind.IsOpen())
	return list
}

// jobsOn lists the work on one server. The agent's report of a task is newer than its record or its claim.
func (g Group) jobsOn(address string) (list []Job) {
	s := g.Servers[address]
	var reports []api.TaskReport
	if s.Fresh {
		reports = s.Tasks.Reports
	}
	for _, r := range reports {
		if work, known := taskKinds[r.Kind]; known && r.State == api.TaskRunning {
			list = append(list, Job{work, address, r.ID, r.Donor})
		}
	}
	ordered := slices.Clone(g.Claimed)
	for _, t := range g.Tasks {
		if work, known := taskKinds[t.Key.Kind]; known && t.Running() {
			ordered = append(ordered, Job{work, t.Key.Address, t.Key.ID, t.Donor})
		}
	}
	for _, j := range ordered {
		reported := func(r api.TaskReport) bool { return r.ID == j.ID && taskKinds[r.Kind] == j.Work }
		if j.Address == address && !slices.ContainsFunc(reports, reported) {
			list = append(list, j)
		}
	}
	if s.answers() && s.Apart != fsm.ApartHandsOff && cmp.Or(s.Stopping, s.AwaitsTurn) != "" {
		list = append(list, Job{Work: HostStop, Address: address})
	}
	return list
}

// words describes a job as an obstacle. After TaskRefused an agent discards its copy, so passing work has other codes.
func (j Job) words(g *fsm.HostGroup) (code api.Code, fact, advice string) {
	const later = "try again afterwards"
	switch j.Work {
	case frozen:
		return api.GroupFrozen, "host group " + g.Name + " is frozen, so its primary is not known", "see `zeroctl group show " + g.Name + "`"
	case switching:
		return api.SwitchInProgress, fmt.Sprintf("switch %s of host group %s is open", g.OpenSwitch, g.Name), "try again after the switch"
	case Clone:
		return api.TaskInProgress, "a clone of " + j.Address + " is running", "wait for it, or cancel it"
	case Backup:
		return api.TaskInProgress, "a backup of " + j.Address + " is running", later
	case Restart:
		return api.TaskInProgress, "a restart of " + j.Address + " is running", later
	case HostStop:
		return api.TaskInProgress, j.Address + " is being stopped", "try again when it is back"
	case HandsOff:
		return api.TaskInProgress, j.Address + " is entering maintenance mode", later
	default:
		return api.TaskRefused, fmt.Sprintf("%s %s of host group %s is %s", g.Rewind.Target.Noun(), g.Rewind.ID, g.Name, g.Rewind.State), later
	}
}
