package sites

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

const diverged = "the source has lost transactions that this group has, and uses their GTIDs again"

// recordDivergence takes the source from all agents. Only the present primary has seen the loss, so its successor would
// replicate new transactions onto other rows. The relay log is applied first, because it goes with the channel.
func (s *Sites) recordDivergence(ctx context.Context, _ *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	beat := s.primary(g)
	follows := g.Site.Role == fsm.SiteStandby && !g.AwaitsCopy() && !copying(g)
	if !follows || !beat.Answers() || beat.Site == nil || !beat.Site.Diverged ||
		!position.OfPrimary(beat.Position, beat.Applied).Covers(position.Read(beat.Site.Received)) {
		return time.Second, nil
	}
	to := g.Site
	to.Copy = fsm.SiteCopy{From: g.Generation + 1, Diverged: true}
	return time.Second, s.change(ctx, g, to, diverged)
}
