package fsm

import (
	"slices"
	"time"
)

// failoverWindow is the period of Settings.FailoversPerHour.
const failoverWindow = int64(time.Hour)

// maxFailoverEnds is the highest Settings.FailoversPerHour.
const maxFailoverEnds = 1000

// Rearm is what decides whether a group's automatic failover arms itself. It is kept only with Settings.FailoversPerHour.
type Rearm struct {
	Switch string  // the last automatic failover, if that has lost nothing
	Whole  bool    // all servers have been back in their roles since Switch
	Ends   []int64 // of the automatic failovers in the hour up to the last one, oldest first
}

// noteFailover counts an automatic failover that has just ended. g.Pending is still that of the previous one.
func (t *txn) noteFailover(g *HostGroup, s *Switch) {
	if g.Settings.FailoversPerHour == 0 {
		return
	}
	now := t.header.Time
	earlier, _ := g.AckPending(now)
	needsOperator := earlier != "" && !g.ArmsItself()
	ends := slices.DeleteFunc(slices.Clone(g.Rearm.Ends), func(end int64) bool { return end <= now-failoverWindow || end > now })
	ends = append(ends, now)
	g.Rearm = Rearm{Ends: ends[max(0, len(ends)-maxFailoverEnds):]}
	if !needsOperator && t.lostNothing(s) {
		g.Rearm.Switch = s.ID
	}
}

// lostNothing reports whether a switch, and each that it has superseded, has kept all acknowledged writes.
func (t *txn) lostNothing(s *Switch) bool {
	for s != nil && s.MayBeLost == "" {
		if s.Supersedes == "" {
			return true
		}
		s = first[Switch](t.Txn, tableSwitches, key(s.Supersedes))
	}
	return false
}

// ArmsItself reports whether the block after the last automatic failover ends without an operator once the group is whole.
func (g *HostGroup) ArmsItself() bool {
	lossless := g.Rearm.Switch != "" && g.Rearm.Switch == g.Pending.Switch && g.Loss.What == ""
	return lossless && g.Settings.FailoversPerHour > 0
}

// LimitedUntil returns the time from which Settings.FailoversPerHour allows the next automatic failover. It may be past, or 0.
func (g *HostGroup) LimitedUntil() int64 {
	limit, ends := g.Settings.FailoversPerHour, g.Rearm.Ends
	if limit <= 0 || len(ends) < limit {
		return 0
	}
	return ends[len(ends)-limit] + failoverWindow
}

// MarkWhole records that all servers of a group are back in their roles after a failover without a loss. That ends the
// failover's cooldown, and its block of the next one as far as Settings.FailoversPerHour allows. It is no acknowledgement,
// because that would also end the finding about a failed hook.
type MarkWhole struct {
	Group  string
	Switch string
}

func (*MarkWhole) commandType() Type { return typeMarkWhole }

func (c *MarkWhole) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case c.Switch == "" || old.Rearm.Switch != c.Switch:
		return nil, refuse(CodeStaleGeneration, "%q is not the last automatic failover of host group %s, or may have lost writes", c.Switch, c.Group)
	case old.Rearm.Whole:
		return nil, nil
	}
	g := *old
	g.Rearm.Whole = true
	t.put(tableGroups, &g)
	return nil, nil
}
