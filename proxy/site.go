package proxy

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// siteClients is the part of the data plane that knows sites. A released Clients need not have it.
type siteClients interface {
	CloseDemoted(group string, role api.SiteRole) int
	PinnedCertificates() string
}

var _ siteClients = (*mysql.Server)(nil)

// closeDemoted ends the sessions of a group that has become a standby or is frozen, if the data plane can.
func (p *Proxy) closeDemoted(group string, role api.SiteRole) int {
	if clients, ok := p.clients.(siteClients); ok {
		return clients.CloseDemoted(group, role)
	}
	return 0
}

// reportSites fills in a heartbeat's part about sites.
func (p *Proxy) reportSites(beat *api.ProxyHeartbeatRequest, now *live) {
	clients, able := p.clients.(siteClients)
	beat.KnowsSites = able || p.clients == nil
	for name := range now.groups {
		if _, paired := now.users[site.User(name)]; paired && able {
			beat.Certificate = clients.PinnedCertificates()
			return
		}
	}
}

// role returns the group's role among sites, as its sessions see it.
func (g *group) role() api.SiteRole {
	if role := g.site.Load(); role != nil {
		return *role
	}
	return api.SiteRole{}
}

// takeRole gives the sessions a role, and returns it. A lesser role ends them before the gate can open again, so that their
// pools connect anew and find the main site (R49). The caller holds g.mu.
func (g *group) takeRole(role api.SiteRole) api.SiteRole {
	was := g.role()
	g.site.Store(&role) // first, for a login that the closing misses
	switch {
	case sameRole(was, role):
	case role.Writes():
		g.log.Info("this site takes writes now", "group", g.name, "epoch", role.Epoch)
	default:
		g.gate.Hold()
		g.log.Info("this site takes no writes: its sessions are closed", "group", g.name, "role", role.Role, "epoch", role.Epoch, "sessions", g.demoted(role))
	}
	return role
}

func sameRole(a, b api.SiteRole) bool { return a.Role == b.Role || a.Writes() && b.Writes() }

// lastGrant is what a group remembers of its previous grant, to recognize the commit of a change of role.
type lastGrant struct {
	stamp api.Stamp
	role  api.SiteRole
	// roleCommit is the generation of the latest such commit. It has kept the primary and its data.
	roleCommit uint64
	// era is the keepers'. feedEra changes with it, except at such a commit.
	era, feedEra string
}

// targetOf returns the target under a grant that names a known server. A change of role keeps the target, so that sessions keep
// their connections and readers their dumps. A proxy that has missed a generation cannot tell that change from others.
// The caller holds g.mu.
func (g *group) targetOf(grant api.Grant) target {
	last, now := &g.last, target{grant.Primary.Address, grant.Committed}
	sameServer := now.Address == g.state.Current.Address && (grant.History == nil || grant.History.Rewound == g.state.Rewound)
	missedNone := last.stamp.Generation == now.Generation || last.stamp.Generation+1 == now.Generation && last.stamp.Step == api.StepIdle
	changesRole := sameServer && missedNone && last.stamp.Epoch == grant.Stamp.Epoch && last.role.Writes() != grant.Site.Writes()
	if changesRole {
		last.roleCommit = now.Generation
	}
	if era := grant.Confirmed.Era; era != "" { // a lent grant has none
		if era != last.era && !changesRole {
			last.feedEra = era
		}
		last.era = era
	}
	last.stamp, last.role = grant.Stamp, grant.Site
	if g.state.Current.is(now) || sameServer && now.Generation == last.roleCommit {
		return g.state.Current
	}
	return now
}

// TakesWrites returns nil if the proxy is ready, and this site is the one that writes to a host group. The empty name means
// every group. A switch within the site changes nothing, because writes only wait for it.
func TakesWrites(p *Proxy, hostGroup string) error {
	if err := p.Ready(); err != nil {
		return err
	}
	names := []string{hostGroup}
	if hostGroup == "" {
		names = slices.Sorted(maps.Keys(p.live.Load().groups))
	}
	for _, name := range names {
		g, err := p.group(name)
		if err != nil {
			return err
		}
		if !g.snapshot().known() {
			return fmt.Errorf("no keeper has named the role of host group %s yet", name)
		}
		if role := g.role(); !role.Writes() {
			return fmt.Errorf("host group %s has the role %s at this site", name, role.Role)
		}
	}
	return nil
}
