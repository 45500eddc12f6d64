package fsm

import (
	"cmp"
	"slices"
)

// ChangesRole reports whether the switch keeps the primary, and changes the group's role among sites.
func (s *Switch) ChangesRole() bool { return changesRole(s.Kind) }

func changesRole(kind string) bool { return kind == KindDemote || kind == KindPromote }

// check refuses a change that does not begin at the group's present role and epoch (R48).
func (c SiteChange) check(g *HostGroup, kind string) *Refusal {
	role := cmp.Or(g.Site.Role, SiteMain)
	promotable := role == SiteStandby || role == SiteFrozen && c.MayBeLost != "" // the site that replaced it may be lost in turn
	switch {
	case kind == KindDemote && role != SiteMain, kind == KindPromote && !promotable:
		return refuse(CodeInvalidSwitch, "host group %s cannot be %sd, because its role is %s: see `zeroctl site show %[1]s`", g.Name, kind, role)
	case c.From != g.Site.Epoch || c.To <= c.From:
		return refuse(CodeStaleGeneration, "host group %s is in site epoch %d, and cannot go from %d to %d", g.Name, g.Site.Epoch, c.From, c.To)
	case g.AwaitsCopy() && (g.Site.Copy.Own || c.MayBeLost == ""): // an earlier copy may be all that is left of a lost source
		return refuse(CodeInvalidSwitch, "host group %s has no copy of its source yet: see `zeroctl site show %[1]s`", g.Name)
	case kind == KindPromote && c.After.GTIDPos == "" && c.MayBeLost == "":
		return refuse(CodeInvalidSwitch, "host group %s cannot be promoted without the final position of its source: if that is lost, use --source-lost", g.Name)
	}
	return nil
}

// commitRole is the commit point of a demotion or promotion. The record of replicas and the reign stay.
func (t *txn) commitRole(g *HostGroup, s *Switch) *Refusal {
	if r := s.Site.check(g, s.Kind); r != nil {
		return r
	}
	if s.Position.GTIDPos == "" { // R48
		return refuse(CodeInvalidSwitch, "switch %s: %s has not confirmed its fence with a position", s.ID, s.FromAddress)
	}
	g.Site.Role, g.Site.Yielded = SiteMain, false
	if s.Kind == KindDemote {
		g.Site.Role, g.Site.Yielded = SiteStandby, true
	}
	s.MayBeLost = clip(cmp.Or(s.MayBeLost, s.Site.MayBeLost)) // the fence may have added to the request's text
	g.Site.Epoch, g.Site.Since, g.Site.Turn, g.Site.MayBeLost = s.Site.To, t.header.Time, s.Position, s.MayBeLost
	// Every mark starts again with a commit. This one makes lossless failovers keep all up to the turn (R27).
	g.Received = []Received{{Address: s.FromAddress, Position: s.Position.GTIDPos}}
	if g.Shortfall.Waived != 0 { // it refers to the former mark
		g.Shortfall = Shortfall{}
	}
	return nil
}

// checkRenamed refuses a new group whose primary belongs or last belonged to a group that does not write, because another name
// would make that server writable (R48).
func (t *txn) checkRenamed(spec GroupSpec) *Refusal {
	primary := spec.Datasources[spec.ActiveWrite]
	for _, g := range all[HostGroup](t.Txn, tableGroups, nil) {
		if g.Name != spec.Name && !g.Site.Writes() && slices.Contains(g.Datasources, primary) {
			return refuse(CodeConfigCheck, "host group %s would make %s writable, which has the data of the %s host group %s: keep that name until `zeroctl site promote %[4]s`",
				spec.Name, primary, g.Site.Role, g.Name)
		}
	}
	return nil
}

// Precedes reports whether a role and epoch that an agent remembers are newer than s. Within one epoch a site can only lose the
// right to write: main, then frozen, then standby.
func (s Site) Precedes(role string, epoch uint64) bool {
	order := map[string]int{SiteMain: 1, SiteFrozen: 2, SiteStandby: 3}
	return order[role] > 0 && cmp.Or(cmp.Compare(s.Epoch, epoch), order[s.Role]-order[role]) < 0
}

// recallRole gives a thawed group the role that its agents remember, if the restored record is older (R25, R48).
func (t *txn) recallRole(g *HostGroup, role string, epoch uint64) {
	if g.Site.Precedes(role, epoch) {
		g.Site.Role, g.Site.Epoch, g.Site.Since = role, epoch, t.header.Time
		g.Site.Yielded, g.Site.Turn, g.Site.MayBeLost = false, Position{}, ""
	}
}
