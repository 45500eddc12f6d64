package tasks

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestAutoCloneBySiteRole(t *testing.T) {
	site := func(role string, following bool) change {
		return all(func(v *view) { v.group.Site.Role = role }, on("bcx", func(s *server) { s.Site = new(api.SiteReport) }),
			on("a", func(s *server) { s.ReadOnly, s.Site = true, &api.SiteReport{Following: following} }))
	}
	decide(t, func(v view) (string, error) { return v.planAuto("x") }, []decision{
		{"a standby", site(fsm.SiteStandby, true), "b"},
		{"a fenced standby", site(fsm.SiteStandby, false), "repair the primary"},
		{"frozen", site(fsm.SiteFrozen, false), "the site is frozen"}, // R50
		{"frozen and empty", all(site(fsm.SiteFrozen, false), on("x", func(s *server) { s.Empty = true })), "b"},
	})
}
