package health

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkHooks reports the hooks that failed in a switch, such as one that moves an address.
func checkHooks(state *fsm.State, out *report) {
	for _, f := range failedHooks(state.Switches()) {
		if g := state.Group(f.Group); g != nil && !g.Removed {
			out.add(f)
		}
	}
}

// failedHooks describes the hook failures that nobody has acknowledged. Failures from before the group's last completed switch are
// left out, because the hooks have since run for a newer primary.
func failedHooks(records []*fsm.Switch) (list []api.Finding) {
	newest := map[string]uint64{}
	for _, s := range records {
		if s.State == fsm.StateDone {
			newest[s.Group] = max(newest[s.Group], s.Number)
		}
	}
	for _, s := range records {
		if s.IsOpen() || s.Acked.By != "" || s.Number < newest[s.Group] {
			continue
		}
		failed := map[string]string{}
		for _, h := range s.Hooks {
			if vetoed := api.Code(s.Code) == api.HookVeto && h.Event == "switch/before"; !h.OK && !vetoed {
				failed[h.Hook+" at "+h.Event] = ""
			}
		}
		if who, _ := some(failed); who != "" {
			f := finding.SwitchHookFailed.About(s.Group, "hooks failed in switch %s of host group %s, so their work may be missing: %s", s.ID, s.Group, who)
			f.Group = s.Group
			list = append(list, f.With(finding.Zeroctl("switch", "show", s.ID), finding.Zeroctl("switch", "ack", s.ID, "--reason", "hooks reviewed")))
		}
	}
	return list
}
