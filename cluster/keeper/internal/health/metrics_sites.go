package health

import (
	"cmp"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

var (
	metricSiteRole = groupMetric("zero_keeper_site_role_info", "Always 1; the label names the role of a host group that has a source or a second site.", "role")
	metricSiteLag  = groupMetric("zero_keeper_site_lag_seconds", "Writes that are younger than this may be lost with the standby's source.")
)

func (c *collector) site(out samples, state *fsm.State, g *fsm.HostGroup) {
	s := c.r.Site(state, g)
	if s == nil {
		return
	}
	out.gauge(metricSiteRole, 1, g.Name, cmp.Or(s.Role, api.SiteMain))
	if s.LagMS != nil {
		out.gauge(metricSiteLag, fromMS(*s.LagMS).Seconds(), g.Name)
	}
}
