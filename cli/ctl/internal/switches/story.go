package switches

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
)

// States between which writes are held.
const (
	stateStopping   = "stopping"
	stateRecovering = "recovering"
	stateRepointing = "repointing"
	stateRolledBack = "rolled-back"
	stateSuperseded = "superseded"
)

// storyText summarises a switch: whether clients can write, whether writes may be lost, and the operator's next
// step.
func storyText(t *text.Writer, s *api.Switch) {
	for _, warning := range s.Warnings {
		t.Marked(text.Bad, "! When it was asked for: %s", warning)
	}
	if s.Kind == api.KindFailover && s.State == StateDone {
		switch {
		case s.MayBeLost != "":
			warnOfLoss(t, s)
		case s.Position != nil:
			t.Marked(text.Good, "No acknowledged write is missing: %s has all that the old primary had.", place(s.ToIndex, s.To))
		default:
			t.Marked(text.Good, "%s has all that any replica had received: no write is missing that was acknowledged with semi-sync on.", place(s.ToIndex, s.To))
		}
	}
	if !s.Open && s.State == stateRolledBack && s.Kind == api.KindFailover && s.BlackoutMS == 0 {
		t.Line("Nothing was touched. If the primary is gone, nobody can write: see the failed rules below.")
	}
	var failed []string
	for _, h := range s.Hooks {
		if !h.OK && !(h.Event == "switch/before" && s.Code == api.HookVeto) { // a veto is not a failure
			failed = append(failed, h.Hook+" at "+h.Event)
		}
	}
	if len(failed) > 0 {
		t.Marked(text.Bad, "! Hooks failed, so a notification may be missing: %s.", strings.Join(failed, ", "))
	}
	switch block := s.AckPending; {
	case block == nil:
	case !block.LimitedUntil.IsZero():
		t.Marked(text.Bad, "! %s has reached failovers_per_hour, and gets no further automatic failover until %s.", s.HostGroup, text.Clock(block.LimitedUntil))
	case block.ArmsItself:
		t.Line("Automatic failover arms itself when all servers of %s are back.", s.HostGroup)
	default:
		t.Marked(text.Bad, "! To do: check the group, then run \"zeroctl switch ack %s --reason …\". Until then, or until %s, %s gets no further automatic failover.", s.ID, text.Clock(s.AckPending.Until), s.HostGroup)
	}
}

// heldCell says for a step whether clients' writes were held in it.
func heldCell(steps []api.SwitchStep, i int, supersedes string) text.Cell {
	stopped, over := supersedes != "", false
	for _, step := range steps[:i+1] {
		switch step.State {
		case stateStopping:
			stopped = true
		case stateRepointing, StateDone, stateRolledBack:
			stopped, over = false, true
		case stateRecovering: // one proxy after the other
			if stopped && step.State == steps[i].State {
				return text.Cell{Text: "held, then on", Style: text.Plain}
			}
		case stateSuperseded:
			return text.Cell{Text: "held on", Style: text.Plain}
		}
	}
	switch {
	case stopped:
		return text.Cell{Text: "held", Style: text.Bad}
	case over:
		return text.Cell{Text: "go on", Style: text.Plain}
	}
	return text.Cell{Text: "not held", Style: text.Plain}
}

func hookTable(t *text.Writer, hooks []api.SwitchHook) {
	rows := make([][]any, 0, len(hooks))
	for _, h := range hooks {
		result := text.Cell{Text: "ok", Style: text.Good}
		if !h.OK {
			result = text.Cell{Text: "FAILED", Style: text.Bad}
		}
		rows = append(rows, []any{h.Hook, h.Event, result, view.Millis(h.TookMS), h.Tries, h.Keeper, h.Note})
	}
	t.Table([]string{"HOOK", "EVENT", "RESULT", "TOOK", "TRIES", "KEEPER", "NOTE"}, rows)
}

// checksTitle counts the rules.
func checksTitle(checks []api.Check) string {
	failed := 0
	for _, c := range checks {
		if !c.OK {
			failed++
		}
	}
	if failed == 0 {
		return fmt.Sprintf("RULES (%d, all ok)", len(checks))
	}
	return fmt.Sprintf("RULES (%d of %d FAILED)", failed, len(checks))
}

// warnOfLoss says what a failover may have lost, if anything.
func warnOfLoss(t *text.Writer, s *api.Switch) {
	if s.MayBeLost != "" {
		t.Marked(text.Bad, "! Acknowledged writes may be lost: %s.", strings.TrimSuffix(s.MayBeLost, "."))
	}
}
