package health

import (
	"slices"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkSuspension reports a restored site that is not adopted. That is only a note while the site has nothing to resume.
func (r *Reporter) checkSuspension(state *fsm.State, out *report) {
	groups := state.Groups()
	if !fsm.Suspended(state) || len(groups) == 0 {
		return
	}
	f := finding.SiteSuspended.About("this site",
		"this site was restored from backups, and leaves the archive, the virtual IP, the receivers, hooks and other sites alone until `zeroctl backup adopt`").
		Advise("In a rehearsal, do nothing. If the original site is gone for good, run `zeroctl backup adopt %s --yes`.", groups[0].Name)
	if fsm.RestorationOf(state).Stage == fsm.RestoreUndecided {
		f.Remedy += " If only the keepers were restored, start the agents and their servers, which ends this."
	}
	misses := len(r.Hooks) > 0 || state.MonitorRevision() != 0 || slices.ContainsFunc(groups, func(g *fsm.HostGroup) bool { return r.reachesOutside(state, g) })
	out.add(noteUntil(f, misses))
}

func (r *Reporter) reachesOutside(state *fsm.State, g *fsm.HostGroup) bool {
	policy, known := r.Policies.Of(state, g)
	backsUp := func(address string) bool { return r.Presence.Agent(address).Tasks.CanBackup }
	if !known || policy.Enabled || g.Settings.ServiceAddress != "" || g.Site.Role != "" || slices.ContainsFunc(g.Datasources, backsUp) {
		return true
	}
	parsed, err := conf.Parse(state.LiveConfig(g.Cluster).Content, conf.Options{Dev: true})
	return err != nil || len(parsed.Notify) > 0
}
