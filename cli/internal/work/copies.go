package work

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const barWidth = 20

// OfTask describes a clone or a backup.
func OfTask(t api.Task) Item {
	i := Item{
		Kind: t.Kind, ID: t.ID, Group: t.HostGroup, Server: t.Address, By: t.By, Started: time.UnixMilli(t.StartedMS).UTC(),
		State: t.State, Step: cmp.Or(t.Phase, "starting"), Progress: figures(t.TaskReport),
	}
	switch {
	case t.State == api.TaskDone:
		took := fmt.Sprintf("%s in %s", view.Size(uint64(t.Bytes)), view.Millis(float64(t.EndedMS-t.StartedMS)))
		return i.ended(t.State, joined("; warning: the copy lacks ", took, t.Lacks))
	case !i.Running() && t.Phase == "":
		return i.ended(t.State, t.Error)
	case !i.Running():
		return i.ended(t.State, joined(": ", "in phase "+t.Phase, t.Error))
	case t.Kind == api.TaskClone:
		i.Cancel = zeroctl("clone", "cancel", t.Address)
	case t.Kind == api.TaskBackup:
		i.Cancel = zeroctl("backup", "cancel", t.HostGroup)
	default:
		i.NoCancel = "it holds no lock, and ends with the last binary log"
	}
	return i
}

// figures fits a line of 80 columns together with a phase.
func figures(t api.TaskReport) string {
	var parts []string
	if t.Total > 0 {
		share := min(max(float64(t.Bytes)/float64(t.Total), 0), 1) // the total is an estimate
		parts = append(parts, fmt.Sprintf("[%-*s] %3d%%", barWidth, strings.Repeat("#", int(share*barWidth)), int(share*100)))
	}
	if t.Bytes > 0 {
		parts = append(parts, view.Size(uint64(t.Bytes)))
	}
	if t.Rate > 0 {
		parts = append(parts, view.Size(uint64(t.Rate))+"/s")
	}
	if left := (time.Duration(t.LeftMS) * time.Millisecond).Round(time.Second); left > 0 {
		parts = append(parts, left.String()+" left")
	}
	return strings.Join(parts, gap)
}

// OfRewind describes a rewind, or a standby's first copy.
func OfRewind(r api.Rewind) Item {
	i := Item{Kind: "rewind", ID: r.ID, Group: r.HostGroup, By: r.By, Started: time.UnixMilli(r.StartedMS).UTC(), State: api.TaskRunning, Step: r.State}
	if r.Copy != "" {
		i.Kind = "first copy"
	}
	switch {
	case !r.Open && r.Committed:
		return i.ended(api.TaskDone, r.Notes)
	case !r.Open:
		return i.ended(api.TaskFailed, joined("; ", r.Error, r.Waits))
	case r.Committed:
		i.NoCancel = pastCommit
	case r.State == fsm.RewindUndoing:
		i.NoCancel = "it is being undone"
	default:
		i.Cancel = zeroctl("backup", "rewind", r.HostGroup, "--abort", "REASON")
	}
	if r.Committed && r.WritesOpen {
		i.Step += " (the primary is writable)"
	}
	task := r.Progress
	if r.Waits != "" {
		task = nil
	}
	for _, s := range r.Replicas {
		if s.Clone != nil {
			i.Step, task = i.Step+": clone of "+s.Address, s.Clone
		}
	}
	copies := task != nil && task.Error == "" && task.Phase != api.RewindRestored && task.Phase != api.RewindSwapped // those are of an earlier state
	if copies {
		if task.Phase != i.Step {
			i.Step += ": " + cmp.Or(task.Phase, "starting")
		}
		i.Progress = figures(*task)
		return i
	}
	i.Waits = filled(r.Waits)
	for _, s := range r.Replicas {
		if s.Waits != "" && !r.WritesOpen && r.State == fsm.RewindRebuilding {
			i.Waits = append(i.Waits, s.Waits)
		}
	}
	return i
}

func zeroctl(args ...string) string { return finding.Zeroctl(args...).Shell }
