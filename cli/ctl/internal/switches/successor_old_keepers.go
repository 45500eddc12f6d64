package switches

import (
	"cmp"
	"context"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/api"
)

// rankForOldKeepers stands in for keepers whose dry run has no ranking. It orders by doubted rows, prefer, the primary's
// zone and lag. Add no reason here: the keepers' package eligibility has them.
func (d *dryRuns) rankForOldKeepers(ctx context.Context) ([]api.SwitchCandidate, error) {
	g := d.group
	if g.Detail == nil {
		return nil, exit.Usagef("the keepers do not tell the settings of %s, so zeroctl cannot choose: give --to", g.Name)
	}
	settings, agentOf := g.Detail.Settings, lookup.AgentsByAddress(g.Detail.Agents)
	var ranking []api.SwitchCandidate
	for _, m := range g.Datasources {
		if m.Index == g.Writable || m.HandsOff != nil || slices.Contains(settings.Never, m.Address) || slices.Contains(settings.Observers, m.Address) {
			continue
		}
		found, err := d.toIndex(ctx, m.Index)
		if err != nil {
			return nil, err
		}
		ranking = append(ranking, api.SwitchCandidate{
			Address: m.Address, Zone: agentOf[m.Address].Zone, BehindMS: *cmp.Or(m.LagMS, new(int64(-1))), Drawback: found.RowsDoubt,
		})
	}
	rank := func(c api.SwitchCandidate) []uint64 {
		var doubted, far uint64
		if c.Drawback != "" {
			doubted = 1
		}
		if c.Zone != agentOf[g.Primary].Zone {
			far = 1
		}
		// An address that is not preferred and an unknown lag are -1, which comes last.
		return []uint64{doubted, uint64(slices.Index(settings.Prefer, c.Address)), far, uint64(c.BehindMS)}
	}
	slices.SortStableFunc(ranking, func(a, b api.SwitchCandidate) int { return slices.Compare(rank(a), rank(b)) })
	return ranking, nil
}
