package notify

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// siteOf tells apart the two sites of a group, which have the same names. It is empty for an ordinary group.
func siteOf(g *fsm.HostGroup) string {
	switch {
	case g == nil:
	case g.Site.Role == fsm.SiteStandby:
		return "standby"
	case g.Site.Role == fsm.SiteFrozen:
		return "frozen site"
	case g.Site.Paired():
		return "main site"
	}
	return ""
}

// titled names a group in a title.
func (v view) titled(group string) string {
	if site := siteOf(v.state.Group(group)); site != "" {
		return group + " (" + site + ")"
	}
	return group
}

// atSite ends a title that names no group.
func atSite(state *fsm.State) string {
	for _, g := range state.Groups() {
		if site := siteOf(g); site != "" {
			return ", at the " + site + " of " + g.Name
		}
	}
	return ""
}

func (v view) isStandby(group string) bool {
	g := v.state.Group(group)
	return g != nil && g.Site.Role == fsm.SiteStandby
}

// weighed returns the findings with the severity that their messages have. A standby's lost server endangers no write. A frozen
// site serves nobody, and has its own message, so not even its primary is urgent.
func (v view) weighed() []api.Finding {
	list := slices.Clone(v.findings)
	for i, f := range list {
		if g := v.state.Group(f.Group); g != nil && !g.Site.Writes() {
			list[i], _ = incident.Weigh(f, incident.StandbyMessage|incident.FrozenSiteMessage.If(g.Site.Role == fsm.SiteFrozen))
		}
	}
	return list
}
