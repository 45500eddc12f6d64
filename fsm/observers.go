package fsm

import (
	"cmp"
	"slices"
)

// When the other servers are lost, an operator may promote an observer. It and its fellows then stand in as ordinary servers,
// until the primary and a member are no observers again. The configuration does not change.

// byStandIn is Degraded.By while a promoted observer has had no replica yet.
const byStandIn = "an observer's promotion"

// TakesObserver reports whether a failover that names an observer may promote it.
func (g *HostGroup) TakesObserver(byOperator bool, policy string) bool {
	return byOperator && cmp.Or(policy, g.Settings.Policy) == PolicyAvailable
}

// checkStandIns refuses a new switch whose StandIns are not permitted.
func (t *txn) checkStandIns(g *HostGroup, s *Switch) *Refusal {
	asked := s.Kind == KindFailover && !s.Any && g.TakesObserver(s.ByOperator, s.Policy) && slices.Contains(s.StandIns, s.ToAddress)
	other := func(address string) bool { return t.apart(g, address) != ApartObserver }
	if len(s.StandIns) == 0 || asked && !slices.ContainsFunc(s.StandIns, other) {
		return nil
	}
	return refuse(CodeInvalidSwitch, "host group %s: observers stand in only if an operator fails over to one of them, under the policy %s", g.Name, PolicyAvailable)
}

// fallsOnObserver reports whether the commit of s may promote an observer. No failsafe round asks that server (R17), so every
// recorded replica must have ended its promises (R13).
func fallsOnObserver(g *HostGroup, s *Switch) bool {
	return len(s.StandIns) > 0 && s.prepared(s.ToAddress) && allPrepared(g, s)
}

// standsIn reports whether an observer counts as an ordinary server under a primary.
func (g *HostGroup) standsIn(primary, address string, zone func(string) string) bool {
	relieves := func(r Recorded) bool {
		ordinary := r.Address != primary && !slices.Contains(g.Settings.Observers, r.Address)
		return ordinary && r.State == ReplicaMember && g.apart(primary, r.Address, zone) == ""
	}
	return slices.Contains(g.StandIns, address) && (slices.Contains(g.Settings.Observers, primary) || !slices.ContainsFunc(g.Recorded, relieves))
}

// recordStandIns lets the observers of a failover join the record at its commit, so that they acknowledge the first write.
func (t *txn) recordStandIns(g *HostGroup, s *Switch) {
	for _, address := range s.StandIns {
		g.StandIns = append(slices.Clone(g.StandIns), address)
		if g.apart(s.ToAddress, address, t.zone) == "" && t.recordedElsewhere(g.Name, address) == nil {
			others := slices.DeleteFunc(slices.Clone(g.Recorded), func(r Recorded) bool { return r.Address == address })
			g.Recorded = append(others, Recorded{Address: address, State: ReplicaJoining, Index: t.index, Since: t.header.Time, Why: s.ID})
		}
	}
}

// relieveStandIns turns stand-ins back into observers, if the group can do without them with this primary.
func (t *txn) relieveStandIns(g *HostGroup, primary string) {
	var needed []string
	for _, address := range g.StandIns {
		if slices.Contains(g.Settings.Observers, address) && g.standsIn(primary, address, t.zone) {
			needed = append(needed, address)
		}
	}
	if len(needed) < len(g.StandIns) {
		g.StandIns = needed
		t.recordApart(g, primary)
	}
}

// standInAlone lets a promoted observer without a replica write alone, until a member has caught up (R44).
func (t *txn) standInAlone(g *HostGroup, s *Switch) {
	if len(s.StandIns) > 0 && !slices.ContainsFunc(g.Recorded, func(r Recorded) bool { return r.State != ReplicaLeaving }) {
		t.degrade(g, "an observer was promoted, and no other server can acknowledge", byStandIn)
	}
}
