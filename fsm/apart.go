package fsm

import (
	"slices"
	"time"
)

// Reasons why a replica is apart: it leaves its group's record, and stays outside (R20). It then acknowledges nothing, and no
// failover needs or promotes it.
const (
	ApartHandsOff = "hands-off" // an operator has taken the server out of zero's hands
	ApartObserver = "observer"  // the configuration says so
	ApartZone     = "zone"      // the zone rule holds, and the server is not known to be outside the primary's zone

	ApartAbandoned = "abandoned" // its data belongs to the history that a rewind gave up (R31)
)

// HandsOff is a server whose replication zero leaves alone. The hold applies until a command ends it, also after Until.
type HandsOff struct {
	Address string
	Hold    Hold
	Index   uint64 // of the entry that last set it
}

// Taken returns the hold on a server that is out of zero's hands, or nil.
func (g *HostGroup) Taken(address string) *HandsOff {
	if i := slices.IndexFunc(g.HandsOff, func(h HandsOff) bool { return h.Address == address }); i >= 0 {
		return &g.HandsOff[i]
	}
	return nil
}

// giveBack ends the holds on the servers that match.
func (g *HostGroup) giveBack(match func(address string) bool) {
	if g.HandsOff = slices.DeleteFunc(slices.Clone(g.HandsOff), func(h HandsOff) bool { return match(h.Address) }); len(g.HandsOff) == 0 {
		g.HandsOff = nil
	}
}

// ZoneRule reports whether only replicas outside the primary's zone may acknowledge now.
func (g *HostGroup) ZoneRule() bool { return g.Settings.CrossZoneAck && !g.ZonesRelaxed.On }

// Zone returns the zone that a server's agent last reported, or "".
func (s *State) Zone(address string) string { return zoneOf(s.Agent(address)) }

func (t *txn) zone(address string) string {
	return zoneOf(first[Agent](t.Txn, tableAgents, key(address)))
}

func zoneOf(a *Agent) string {
	if a == nil {
		return ""
	}
	return a.Zone
}

// Apart returns why a replica stays outside the record, or "".
func (s *State) Apart(g *HostGroup, address string) string {
	return s.ApartFrom(g, g.Primary(), address)
}

// ApartFrom is Apart under another primary.
func (s *State) ApartFrom(g *HostGroup, primary, address string) string {
	return g.apart(primary, address, s.Zone)
}

// ApartAfterRebuild returns why an abandoned server would still be apart after its rebuild, or "".
func (s *State) ApartAfterRebuild(g *HostGroup, primary, address string) string {
	rebuilt := *g
	rebuilt.History = History{}
	return rebuilt.apart(primary, address, s.Zone)
}

func (t *txn) apart(g *HostGroup, address string) string {
	return g.apart(g.Primary(), address, t.zone)
}

func (g *HostGroup) apart(primary, address string, zone func(address string) string) string {
	switch {
	case address == primary:
	case g.Taken(address) != nil:
		return ApartHandsOff
	case g.History.Abandons(address): // R31
		return ApartAbandoned
	case slices.Contains(g.Settings.Observers, address) && !g.standsIn(primary, address, zone):
		return ApartObserver
	case g.ZoneRule():
		if here, there := zone(primary), zone(address); here == "" || there == "" || here == there { // unknown is not outside
			return ApartZone
		}
	}
	return ""
}

// Neighbour reports whether a replica is apart only because it shares the primary's known zone. A planned switch may promote it.
func (s *State) Neighbour(g *HostGroup, address string) bool {
	return s.Apart(g, address) == ApartZone && s.Zone(address) != "" && s.Zone(address) == s.Zone(g.Primary())
}

// fallsOnNeighbour reports whether the commit of s may promote a neighbour, which no failsafe round asks (R17). The fenced
// primary must have given its position. A prepared member has ended failsafe in the neighbour's place (R13).
// Only the preflight compares the zones, because an agent may report another at any time.
func (t *txn) fallsOnNeighbour(g *HostGroup, s *Switch) bool {
	apart := t.apart(g, s.ToAddress)
	mayBeNeighbour := g.ZoneRule() && (apart == ApartZone || apart == "")
	primaryGavePosition := s.Kind == KindPlanned && s.Position.GTIDPos != ""
	memberPrepared := slices.ContainsFunc(s.Prepared, func(p Prepared) bool { return g.Replica(p.Address) == ReplicaMember })
	return mayBeNeighbour && primaryGavePosition && memberPrepared
}

// WhyApart words a reason to be apart.
func WhyApart(apart string) string {
	switch apart {
	case ApartHandsOff:
		return "it is out of zero's hands"
	case ApartAbandoned:
		return "its data belongs to the history that a rewind gave up"
	case ApartObserver:
		return "it is an observer"
	}
	return "it is not known to be outside the primary's zone"
}

// recordApart marks the recorded replicas that are apart from primary as leaving. They count until they confirm that they
// stopped acknowledging.
func (t *txn) recordApart(g *HostGroup, primary string) {
	rows := slices.Clone(g.Recorded)
	for i, r := range rows {
		if apart := g.apart(primary, r.Address, t.zone); apart != "" && r.State != ReplicaLeaving { // R30
			rows[i] = Recorded{Address: r.Address, State: ReplicaLeaving, Index: t.index, Since: t.header.Time, Why: WhyApart(apart)}
			g.Recorded, g.RecordVersion = rows, t.index
		}
	}
}

// setApart applies a change of who is apart, from old to g. It refuses to leave commits without a replica that acknowledges.
func (t *txn) setApart(old, g *HostGroup) *Refusal {
	stays := func(r Recorded) bool { return r.State != ReplicaLeaving }
	t.recordApart(g, g.Primary())
	switch {
	case old.OpenSwitch != "": // R17
		return errApartInSwitch(old) // a switch relies on who is apart
	case slices.ContainsFunc(old.Recorded, stays) && !slices.ContainsFunc(g.Recorded, stays):
		last := old.Recorded[slices.IndexFunc(old.Recorded, stays)].Address
		why := "it is not in the host group"
		if slices.Contains(g.Datasources, last) {
			why = WhyApart(t.apart(g, last))
		}
		return refuse(CodeInvalidSwitch, "host group %s would have no acknowledging replica: %s is the last one, and stops if %s. Add or repair another replica first",
			g.Name, last, why)
	}
	return nil
}

func errApartInSwitch(g *HostGroup) *Refusal {
	return refuse(CodeSwitchInProgress, "switch %s of host group %s is open: who acknowledges does not change until it ends", g.OpenSwitch, g.Name)
}

// configureApart applies a configuration's observers and zone rule to a live group.
func (t *txn) configureApart(old, g *HostGroup) *Refusal {
	g.giveBack(func(address string) bool { return !slices.Contains(g.Datasources, address) })
	if !g.Settings.CrossZoneAck {
		g.ZonesRelaxed = Hold{}
	}
	if slices.Equal(old.Settings.Observers, g.Settings.Observers) && old.ZoneRule() == g.ZoneRule() {
		return nil
	}
	primary := g.Primary()
	t.relieveStandIns(g, primary)
	if slices.Contains(g.Settings.Observers, primary) && !slices.Contains(g.StandIns, primary) {
		return refuse(CodeConfigCheck, "host group %s: %s is the primary; switch away from it before you make it an observer", g.Name, primary)
	}
	return t.setApart(old, g)
}

// SetHandsOff takes a replica out of zero's hands, or gives it back.
type SetHandsOff struct {
	Group   string
	Address string
	On      bool
	By      string
	Reason  string
	For     int64  // 0: no end
	Index   uint64 // if not 0, the hold that has run out: a newer one stays
}

func (*SetHandsOff) commandType() Type { return typeSetHandsOff }

func (c *SetHandsOff) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	h, refusal := hold(c.On, c.By, c.Reason, c.For, t.header.Time)
	switch now := old.Taken(c.Address); {
	case refusal != nil:
		return nil, refusal
	case !slices.Contains(old.Datasources, c.Address):
		return nil, refuse(CodeKeyMissing, "host group %s has no datasource %q", c.Group, c.Address)
	case c.Index != 0 && (now == nil || now.Index != c.Index):
		return nil, refuse(CodeStaleGeneration, "the hold on %s has changed since entry %d", c.Address, c.Index)
	case c.On && old.IsFrozen():
		return nil, refuse(CodeGroupFrozen, "host group %s is frozen, so its primary is not known: %s", c.Group, old.Frozen)
	case c.On && c.Address == old.Primary():
		return nil, refuse(CodeInvalidSwitch, "%s is the primary of host group %s: switch to another server first", c.Address, c.Group)
	}
	g := *old
	g.giveBack(func(address string) bool { return address == c.Address })
	if c.On {
		g.HandsOff = append(g.HandsOff, HandsOff{Address: c.Address, Hold: h, Index: t.index})
		if r := t.setApart(old, &g); r != nil {
			return nil, r
		}
	}
	t.put(tableGroups, &g)
	return nil, nil
}

// RunOut reports whether the hold's end has come, by the leader's clock.
func (h HandsOff) RunOut(now time.Time) bool { return !h.Hold.Active(now.UnixNano()) }

// RelaxZones suspends a group's zone rule, or applies it again. It has no end: the rule's return could stop all writes.
type RelaxZones struct {
	Group  string
	On     bool
	By     string
	Reason string
}

func (*RelaxZones) commandType() Type { return typeRelaxZones }

func (c *RelaxZones) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	h, refusal := hold(c.On, c.By, c.Reason, 0, t.header.Time)
	switch {
	case refusal != nil:
		return nil, refusal
	case !old.Settings.CrossZoneAck:
		return nil, refuse(CodeInvalidSwitch, "host group %s has no zone rule: cross_zone_ack is false", c.Group)
	case old.OpenSwitch != "":
		return nil, errApartInSwitch(old)
	}
	g := *old
	g.ZonesRelaxed = h
	if !c.On {
		g.ZonesRelaxed = Hold{}
		if r := t.setApart(old, &g); r != nil {
			return nil, r
		}
	}
	t.put(tableGroups, &g)
	return nil, nil
}
