package health

import (
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// lossShownFor is how long status shows a possible loss that nobody acknowledges.
const lossShownFor = 7 * 24 * time.Hour

// checkLossyFailovers notes what failovers may have lost. An operator's failover blocks no later one, and an automatic one's
// block ends with time, so the finding about that block does not suffice.
func checkLossyFailovers(state *fsm.State, g *fsm.HostGroup, now time.Time, out *report) {
	if !g.Site.Writes() {
		return
	}
	for _, s := range state.Switches() {
		lossy := s.Group == g.Name && s.Kind == fsm.KindFailover && s.MayBeLost != "" && s.Committed()
		if !lossy || s.Acked.By != "" {
			continue
		}
		if began := display.Time(s.Steps[0].Time); now.Sub(began) < lossShownFor {
			f := finding.CommitsUnprotected.About(g.Name, "host group %s may have lost acknowledged writes in failover %s at %s: %s",
				g.Name, s.ID, began.Format(time.RFC3339), s.MayBeLost)
			out.add(f.Advise("Check the application's last writes. `zeroctl switch ack %s` ends this note.", s.ID))
		}
	}
}
