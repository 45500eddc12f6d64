package configs

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// removalsOf names the host groups, servers and users that a published version has removed. It reads only stored
// versions, so a retry gets the same answer.
func removalsOf(state *fsm.State, cluster, id string) []string {
	versions := []*fsm.Config{before(state, cluster, id), configOf(state, cluster, id)}
	if slices.Contains(versions, nil) {
		return nil
	}
	parsed := make([]*conf.Config, len(versions))
	for i, v := range versions {
		var err error
		if parsed[i], err = conf.Parse(v.Content, conf.Options{Dev: true}); err != nil {
			return []string{phrase.Removal(id, fmt.Sprintf("may remove host groups or users, because version %s is unreadable: %v", v.ConfigID, err))}
		}
	}
	lines := conf.Removals(parsed[0], parsed[1])
	for i, line := range lines {
		lines[i] = phrase.Removal(id, line)
	}
	return lines
}

// keepPrimaries gives each host group that returns, or that gets a new name, the primary that it had. The document's
// active_write dates from before the group's switches, and would name a replica.
//
// Only a push can choose another primary, with an active_write that names another server than the group's last
// version did. An operator needs that after moving the primary by hand.
func (e *draft) keepPrimaries(state *fsm.State, specs []fsm.GroupSpec) (warnings []string, err error) {
	for i := range specs {
		spec, g := &specs[i], &e.parsed.HostGroups[i]
		former := formerRow(state, spec)
		if former == nil {
			continue
		}
		primary, named := former.Primary(), spec.Datasources[spec.ActiveWrite]
		at := slices.Index(spec.Datasources, primary)
		switch {
		case at < 0 && e.of != "":
			return nil, api.Errorf(api.ConfigCheck, "host group %s: its last primary %s is not in version %s; return to a version that has it",
				g.Name, primary, e.of)
		case at == spec.ActiveWrite:
		case at < 0 || e.of == "" && g.GivenActive() >= 0 && named != lastActiveWrite(state, former):
			warnings = append(warnings, fmt.Sprintf("host group %s: its last primary was %s, but active_write makes %s the primary; that server must not be a replica",
				g.Name, primary, named))
		default:
			spec.ActiveWrite = at
			warnings = append(warnings, fmt.Sprintf("host group %s keeps its last primary %s, index %d; active_write is ignored", g.Name, primary, at))
		}
	}
	return warnings, nil
}

// formerRow returns the row that knows the primary of a host group that is not live, or nil. A live row of another
// name is newer than a removed row.
func formerRow(state *fsm.State, spec *fsm.GroupSpec) *fsm.HostGroup {
	own := state.Group(spec.Name)
	if own != nil && !own.Removed {
		return nil
	}
	renamed := slices.DeleteFunc(state.Groups(), func(g *fsm.HostGroup) bool { return !slices.Contains(spec.Datasources, g.Primary()) })
	if len(renamed) == 1 {
		return renamed[0]
	}
	return own
}

// lastActiveWrite returns the server that active_write names in the newest version with the host group, or "".
func lastActiveWrite(state *fsm.State, row *fsm.HostGroup) string {
	for _, v := range slices.Backward(state.Configs(row.Cluster)) {
		if !bytes.Contains(v.Content, []byte(row.Name)) {
			continue // saves parsing up to 200 versions
		}
		if parsed, err := conf.Parse(v.Content, conf.Options{Dev: true}); err == nil {
			if g, ok := parsed.HostGroup(row.Name); ok {
				return g.Write[g.ActiveWrite].Address
			}
		}
	}
	return ""
}
