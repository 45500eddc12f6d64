package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/tuning"
)

// Findings reports on a group's settings. Each text is to follow the name of its subject.
func (f *Rollouts) Findings(state *fsm.State, g *fsm.HostGroup) []api.Finding {
	if r, known := f.of(state, g); known {
		return r.findings(g.Flavor)
	}
	return nil
}

func (r rollout) findings(flavor string) (list []api.Finding) {
	for i, s := range r.servers {
		if s.old && len(r.values) > 0 {
			list = append(list, finding.SettingRefused.About(s.Address, "lacks the group's settings, because its agent is too old").Advise("Upgrade the agent."))
		}
		if s.Away != "" {
			continue
		}
		if s.Problem != "" {
			list = append(list, finding.SettingRefused.About(s.Address, "does not take the group's settings: %s", s.Problem))
		} else if len(s.Refused) > 0 && !s.empty {
			why := slices.Compact(slices.Sorted(maps.Values(s.Refused)))
			list = append(list, finding.SettingRefused.About(s.Address, "refuses a setting of its group: %.1000s", strings.Join(why, "; ")))
		}
		if failed := r.failed(s); len(failed) > 0 {
			list = append(list, finding.SettingReverted.About(s.Address,
				"did not start with %s, so it runs with its last good settings, and the rollout has stopped", listed(failed)))
		}
		if len(s.Pending) > 0 {
			list = append(list, finding.SettingPending.About(s.Address, "gets %s at its next restart", listed(s.Pending)).
				With(finding.Zeroctl("group", "restart", r.group)))
		}
		unsaved, undoes := s.Changed, "a restart"
		if i == r.primary {
			unsaved, undoes = r.lostInSwitch(), "a switch"
			if len(s.Changed) > 0 {
				undoes = "a switch or a restart"
			}
		}
		if len(unsaved) > 0 {
			f := finding.SettingUnsaved.About(s.Address, "runs with %s, which %s would undo", listed(unsaved), undoes)
			list = append(list, f.With(r.keep(flavor, unsaved)...))
		}
	}
	return list
}

// lostInSwitch returns the primary's values of SET GLOBAL, and those of its own files that a replica lacks.
func (r rollout) lostInSwitch() map[string]string {
	primary, lost := r.servers[r.primary], map[string]string{}
	for name, value := range primary.Own {
		lacks := func(s server) bool {
			own, has := s.Own[name]
			return s.Away == "" && s.Own != nil && s.ID == primary.ID && (!has || own != value)
		}
		if _, set := r.values[name]; !set && slices.ContainsFunc(r.servers, lacks) {
			lost[name] = value
		}
	}
	maps.Copy(lost, primary.Changed)
	return lost
}

// keep returns the command that gives the group those of the values that it may have.
func (r rollout) keep(flavor string, values map[string]string) []api.RemedyCommand {
	values = maps.Clone(values)
	maps.DeleteFunc(values, func(name, value string) bool { return tuning.Check(flavor, name, value) != nil })
	if len(values) == 0 {
		return nil
	}
	return []api.RemedyCommand{finding.Zeroctl(append([]string{"group", "set", r.group}, tuning.Pairs(values)...)...)}
}

func listed(values map[string]string) string { return strings.Join(tuning.Pairs(values), ", ") }
