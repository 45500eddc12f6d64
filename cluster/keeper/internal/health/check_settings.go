package health

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/tuning"
)

// checkSettings reports the servers that do not run with their group's settings.
func (r *Reporter) checkSettings(state *fsm.State, g *fsm.HostGroup, out *report) {
	for _, f := range r.Settings(state, g) {
		f.Text = datasource(g, f.Subject) + " " + f.Text
		out.add(f)
	}
}

// alignByGroup advises on the differences in which the replica may be the one that is right, and returns the others. After a
// failover to a clone, the primary has the defaults, and a replica has what the application was written for.
func alignByGroup(f api.Finding, group string, primary, replica *api.SettingsReport, differences []api.Difference) (api.Finding, []api.Difference) {
	if primary == nil || replica == nil {
		return f, differences
	}
	has := func(values map[string]string, name string) bool {
		_, found := values[name]
		return found
	}
	chosen := map[string]string{}
	others := slices.DeleteFunc(slices.Clone(differences), func(d api.Difference) bool {
		name, _ := tuning.Name(strings.ReplaceAll(d.Name, " ", "_"))
		switch {
		case !d.Refuses:
			return false
		case has(primary.Changed, name): // setting-unsaved has the command, and only the operator knows whether it is to stay
		case has(replica.Changed, name):
			return false
		case has(replica.Running, name), has(primary.Own, name) && has(replica.Own, name):
		case has(replica.Own, name):
			chosen[name] = replica.Own[name]
		case has(primary.Own, name):
			chosen[name] = primary.Own[name]
		default:
			return false
		}
		return true
	})
	if len(others) < len(differences) {
		f = f.Advise("`zeroctl group show %s` lists the differences. Give all servers the values that the application needs, with `zeroctl group set`.", group)
	}
	if len(chosen) > 0 {
		f = f.With(finding.Zeroctl(append([]string{"group", "set", group}, tuning.Pairs(chosen)...)...))
	}
	return f, others
}
