package work

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const pastCommit = "it has passed its commit point"

// OfRestart describes a rolling restart.
func OfRestart(r api.RollingRestart) Item {
	i := Item{
		Kind: "rolling restart", ID: r.ID, Group: r.HostGroup, By: r.By, Started: r.Started, State: r.State,
		Step: "finishing", Progress: fmt.Sprintf("%d of %d servers restarted", len(r.Restarted), len(r.Restarted)+len(r.Left)),
		Waits: filled(r.Waits), Cancel: zeroctl("group", "restart", r.HostGroup, "--cancel"),
	}
	outcome := joined("; ", r.Error, "restarted: "+cmp.Or(strings.Join(r.Restarted, ", "), "none"))
	for _, s := range r.Skipped {
		outcome += fmt.Sprintf("; %s is skipped: %s", s.Address, s.Reason)
	}
	if len(r.Left) > 0 {
		i.Step = r.Step + " " + r.Left[0]
		outcome += "; `" + zeroctl("group", "restart", r.HostGroup, "--since", r.Before.UTC().Format(time.RFC3339)) + "` restarts the rest"
	}
	if !i.Running() {
		return i.ended(r.State, outcome)
	}
	return i
}

func ofSwitch(s api.Switch) Item {
	i := Item{Kind: "switch", ID: s.ID, Group: s.HostGroup, By: s.RequestedBy, State: api.TaskRunning, Step: s.State, Progress: s.Progress}
	if len(s.Steps) > 0 {
		i.Started = s.Steps[0].Time
	}
	switch record := (&fsm.Switch{State: s.State}); {
	case s.State == fsm.StateDone:
		return i.ended(api.TaskDone, joined("; may be lost: ", s.Kind+" to "+s.To, s.MayBeLost))
	case !s.Open:
		return i.ended(api.TaskFailed, joined(": ", s.State, s.Error))
	case s.State == fsm.StateRollingBack:
		i.NoCancel = "it is being rolled back"
	case record.Committed():
		i.NoCancel = pastCommit
	default:
		i.Cancel = zeroctl("switch", "abort", s.ID, "--reason", "REASON")
	}
	return i
}

// OfVerification describes a group's newest comparison of rows. Without one the item has no state.
func OfVerification(v api.Verification) Item {
	r := v.Run
	if r == nil {
		return Item{}
	}
	i := Item{
		Kind: "comparison", ID: r.ID, Group: v.HostGroup, By: r.By, Started: r.Started, State: r.State,
		Step: "comparison " + r.ID + " has begun", Waits: filled(r.Waits), Cancel: zeroctl("group", "verify", v.HostGroup, "--cancel"),
	}
	if !i.Running() {
		return i.ended(r.State, joined("; ", cmp.Or(r.Error, v.Summary.Result), "see `"+zeroctl("group", "verify", v.HostGroup, "--last")+"`"))
	}
	if r.TablesTotal > 0 {
		i.Step = fmt.Sprintf("%d of %d tables", r.Tables, r.TablesTotal)
		i.Progress = fmt.Sprintf("%d of about %d rows", r.Rows, max(r.Rows, r.RowsTotal))
	}
	i.Step = joined(", at ", i.Step, r.Table)
	return i
}

// ofMove describes a move of the writes between two sites. A finished one is listed as its switch.
func ofMove(group string, s api.Site) Item {
	i := Item{Kind: "site promotion", Group: group}
	switch {
	case s.Moving != "":
		i.State, i.Step, i.Waits = api.TaskRunning, "moving the writes", []string{s.Moving}
		i.NoCancel = "the other site may have acted on it; `" + zeroctl("site", "promote", group) + "` moves the writes back afterwards"
	case s.MoveError != "":
		i.State, i.Outcome = api.TaskFailed, s.MoveError
	}
	return i
}
