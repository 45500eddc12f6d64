package fleet

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// SiteRole returns a group's role as grants and orders carry it. g may be nil.
func SiteRole(g *fsm.HostGroup) api.SiteRole {
	if g == nil {
		return api.SiteRole{}
	}
	return api.SiteRole{Role: g.Site.Role, Epoch: g.Site.Epoch}
}

// Open is [eligibility.PrimaryOpen].
func (b AgentBeat) Open(g *fsm.HostGroup) bool {
	return eligibility.PrimaryOpen(g, &b.AgentHeartbeatRequest)
}

// understands reports whether a daemon may get a group's grants. An older one would drive MySQL as MariaDB, or write at a standby (R49).
func understands(g *fsm.HostGroup, knowsFlavor, knowsSites bool) bool {
	return (knowsFlavor || !g.IsMySQL()) && (knowsSites || g.Site.Writes())
}
