package configs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/conf"
)

// unconfirmed returns the host groups whose retention must delete nothing in this version.
func (e *draft) unconfirmed(state *fsm.State) (groups []string) {
	if !e.parsed.HasBackup() {
		return nil
	}
	base := state.LiveConfig(e.parsed.Name)
	if e.undo {
		base = configOf(state, e.parsed.Name, e.of)
	}
	was, waiting := new(conf.Config), []string(nil)
	if base != nil {
		if parsed, err := conf.Parse(base.Content, conf.Options{Dev: true}); err == nil { // an unreadable version confirms nothing
			was, waiting = parsed, base.UnconfirmedRetention
		}
	}
	confirmed := commaList(e.confirm)
	for _, g := range e.parsed.HostGroups {
		if conf.NeedsConfirmation(g.Backup, was.RetentionOf(g.Name, waiting)) && !slices.Contains(confirmed, g.Name) {
			groups = append(groups, g.Name)
		}
	}
	return groups
}

// retentionWarnings reads only the stored version, so a retry gets the same answer.
func retentionWarnings(state *fsm.State, cluster, id string) []string {
	v := configOf(state, cluster, id)
	if v == nil || len(v.UnconfirmedRetention) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the backup retention of %.500s is below one day, and deletes nothing until it is confirmed: "+
		"correct it, or run `zeroctl backup enable %s --retention-confirmed TIME` with that time", strings.Join(v.UnconfirmedRetention, ", "), v.UnconfirmedRetention[0])}
}
