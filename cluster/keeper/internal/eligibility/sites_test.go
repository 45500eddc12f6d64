package eligibility

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestPromotionBar(t *testing.T) {
	standby := func(s *Server) {
		s.Address, s.Group.Site.Role = "a", fsm.SiteStandby
		s.Site = &api.SiteReport{Following: true, Seen: &api.SourceSighting{Position: "0-1-50"}}
	}
	demoted := func(s *Server) { s.Position, s.Group.Site.Turn.GTIDPos = "0-2-10", "0-2-10" }
	if bar := PromotionBar(sound(standby, demoted), false); bar.Holds() {
		t.Errorf("a demoted primary is barred: %s", bar.Text)
	}
	for _, c := range []*Condition{Filtered, Drifted, errantWrites, Stopping, restartedPrimary} {
		s := sound(standby, causes[c])
		if planned, forced := PromotionBar(s, false), PromotionBar(s, true); planned.Condition != c || forced.Holds() == (c == errantWrites) {
			t.Errorf("%s: barred by %q, and without a source by %q", c.summary, planned.Text, forced.Text)
		}
	}
}
