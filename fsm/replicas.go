package fsm

import (
	"cmp"
	"slices"
)

// States of a recorded replica. Every recorded replica may acknowledge writes (R20) and counts in a
// lossless failover (R19). Only a member may become the primary (R17); TakesJoining and
// TakesObserver are the exceptions.
const (
	ReplicaJoining = "joining" // the primary's agent has not yet stored a set with this replica
	ReplicaMember  = "member"
	ReplicaLeaving = "leaving" // not promotable; its agent has yet to confirm that it stopped acknowledging
)

// Semi-sync states for SetDegraded.
const (
	SemiSyncOn        = "on"        // commits wait for an acknowledgement
	SemiSyncRestoring = "restoring" // turned on, but not yet confirmed by the primary's agent
	SemiSyncOff       = "off"       // commits do not wait
)

// Recorded is a replica in its group's record.
type Recorded struct {
	Address string
	State   string
	Index   uint64 // of the entry that put it into this state
	Since   int64
	Why     string
}

// Degraded records the decision that a group's commits wait for no acknowledgement (R20). The zero
// value means that commits wait.
type Degraded struct {
	Since     int64
	Why       string
	By        string
	Restoring bool
	Index     uint64 // of the entry that last changed it
	// Alone means that the group is degraded under write_alone. It stays so until a member has all that was written (R44).
	Alone bool `level:"20"`
}

// On reports whether the group is recorded as degraded.
func (d Degraded) On() bool { return d.Since != 0 }

// replicaTransitions lists the allowed state changes; "" means not recorded. A replica that may
// acknowledge exits the record only through leaving (R20).
var replicaTransitions = map[string][]string{
	"":             {ReplicaJoining},
	ReplicaJoining: {ReplicaMember, ReplicaLeaving},
	ReplicaMember:  {ReplicaLeaving},
	ReplicaLeaving: {ReplicaJoining, ""},
}

// Replica is the recorded state of a replica, "" when it is not recorded.
func (g *HostGroup) Replica(address string) string {
	if i := g.replica(address); i >= 0 {
		return g.Recorded[i].State
	}
	return ""
}

func (g *HostGroup) replica(address string) int {
	return slices.IndexFunc(g.Recorded, func(r Recorded) bool { return r.Address == address })
}

// ReplicaSet returns the addresses of all recorded replicas.
func (g *HostGroup) ReplicaSet() []string {
	set := make([]string, len(g.Recorded))
	for i, r := range g.Recorded {
		set[i] = r.Address
	}
	return set
}

// SetReplica changes one replica's state. It is compare-and-set on that state and on the record's
// version. An open switch refuses the change (R17).
type SetReplica struct {
	Group   string
	Address string
	From    string // states; "": not recorded
	To      string
	Version uint64 // of the record that the decision was made on
	Why     string

	// Force lets an operator remove a replica in any state, without confirmation that it stopped
	// acknowledging.
	Force bool
	// Received holds the known positions when a replica leaves the record (R27). With Force, only
	// the other servers count: writes that only this replica had are abandoned.
	Received []Received `level:"3"`
}

func (*SetReplica) commandType() Type { return typeSetReplica }

func (c *SetReplica) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	i, now := old.replica(c.Address), old.Replica(c.Address)
	index := slices.Index(old.Datasources, c.Address)
	switch {
	case old.OpenSwitch != "": // R17
		return nil, refuse(CodeSwitchInProgress, "switch %s of host group %s is open: its replica set does not change", old.OpenSwitch, c.Group)
	case c.Force && now == "" && !old.knows(c.Address):
		return nil, refuse(CodeKeyMissing, "%s is not a recorded replica of host group %s", c.Address, c.Group)
	case c.Force && c.To != "":
		return nil, refuse(CodeBadRequest, "by force a replica only leaves the record")
	case !c.Force && t.header.Term == 0:
		return nil, refuse(CodeBadRequest, "replica %s: a change of the record names the term of the leader that decided it", c.Address)
	case !c.Force && (old.RecordVersion != c.Version || now != c.From):
		return nil, refuse(CodeStaleGeneration, "replica %s of host group %s is %q in version %d of the record, not %q in %d", c.Address, c.Group, now, old.RecordVersion, c.From, c.Version)
	case !c.Force && !slices.Contains(replicaTransitions[c.From], c.To):
		return nil, refuse(CodeBadRequest, "replica %s: no way from %q to %q", c.Address, c.From, c.To)
	case c.To == ReplicaJoining && (index < 0 || index == old.Writable):
		return nil, refuse(CodeNotRecorded, "%s is no replica of host group %s", c.Address, c.Group)
	case c.To == ReplicaJoining && t.apart(old, c.Address) != "":
		return nil, refuse(CodeNotRecorded, "%s stays outside the record: %s", c.Address, WhyApart(t.apart(old, c.Address)))
	}
	if c.To == ReplicaJoining {
		if r := t.recordedElsewhere(c.Group, c.Address); r != nil {
			return nil, r
		}
	}
	g := *old
	g.Recorded = slices.Clone(old.Recorded)
	row := Recorded{Address: c.Address, State: c.To, Index: t.index, Since: t.header.Time, Why: clip(c.Why)}
	switch {
	case c.To == "":
		g.Recorded = slices.DeleteFunc(g.Recorded, func(r Recorded) bool { return r.Address == c.Address })
	case i < 0:
		g.Recorded = append(g.Recorded, row)
	default:
		g.Recorded[i] = row
	}
	t.relieveStandIns(&g, g.Primary())
	if c.Force {
		t.noteGap(&g)
	}
	switch {
	case c.Force && (len(c.Received) > 0 || old.Reign != 0):
		g.begin(t.index, c.Received)
		g.Shutdown = old.Shutdown // the operator gives up only what the replica had
	case len(c.Received) > 0:
		g.Received = c.Received
	}
	g.RecordVersion = t.index
	t.put(tableGroups, &g)
	return nil, nil
}

// recordedElsewhere refuses a server that is recorded in another group.
func (t *txn) recordedElsewhere(group, address string) *Refusal {
	var in string
	each(t.Txn, tableGroups, nil, func(g *HostGroup) bool {
		if g.Name != group && !g.Removed && g.replica(address) >= 0 {
			in = g.Name
		}
		return in == ""
	})
	if in == "" {
		return nil
	}
	return refuse(CodeConflict, "%s is recorded as a replica of host group %s: it belongs to one group", address, in)
}

// SetDegraded records a group's semi-sync state (R20). The record says off before the primary's
// agent turns semi-sync off. An open switch refuses the change until its step is idle, so that the
// preflight's findings stay true. The command is compare-and-set on the record's version.
type SetDegraded struct {
	Group   string
	To      string // SemiSyncOn, SemiSyncRestoring or SemiSyncOff
	Version uint64
	Why     string
	By      string
}

func (*SetDegraded) commandType() Type { return typeSetDegraded }

func (c *SetDegraded) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	d := old.Degraded
	switch {
	case t.header.Term == 0:
		return nil, refuse(CodeBadRequest, "host group %s: a change of the record names the term of the leader that decided it", c.Group)
	case old.OpenSwitch != "" && old.Step != StepIdle: // R17
		return nil, refuse(CodeSwitchInProgress, "switch %s of host group %s is open: its record does not change", old.OpenSwitch, c.Group)
	case old.RecordVersion != c.Version:
		return nil, refuse(CodeStaleGeneration, "the record of host group %s has version %d, not %d", c.Group, old.RecordVersion, c.Version)
	case c.To == SemiSyncOff && !old.MayDegrade():
		return nil, refuse(CodeInvalidSwitch, "host group %s: its policy is %s, its commits wait", c.Group, cmp.Or(old.Settings.Policy, PolicyLossless))
	case c.To == SemiSyncOff && d.On() && !d.Restoring, c.To == SemiSyncRestoring && (!d.On() || d.Restoring), c.To == SemiSyncOn && !d.Restoring:
		return nil, refuse(CodeBadRequest, "host group %s: degraded is %v, restoring is %v: semi-sync cannot become %q", c.Group, d.On(), d.Restoring, c.To)
	case c.To != SemiSyncOff && c.To != SemiSyncRestoring && c.To != SemiSyncOn:
		return nil, refuse(CodeBadRequest, "host group %s: semi-sync cannot be %q", c.Group, c.To)
	}
	g := *old
	switch c.To {
	case SemiSyncOn:
		g.Degraded = Degraded{}
	case SemiSyncRestoring:
		g.Degraded.Restoring, g.Degraded.Index = true, t.index
	case SemiSyncOff:
		t.degrade(&g, clip(c.Why), clip(c.By))
	}
	g.RecordVersion = t.index
	t.put(tableGroups, &g)
	return nil, nil
}

// TakesJoining reports whether a failover may promote a joining replica. After a thaw every replica
// is joining, and a dead primary's agent never stores the new set (R17). An operator can resolve
// that under PolicyAvailable. Every recorded replica must then be prepared, so that none still
// makes promises to the old primary (R13).
func (g *HostGroup) TakesJoining(byOperator bool, policy string) bool {
	return byOperator && cmp.Or(policy, g.Settings.Policy) == PolicyAvailable &&
		!slices.ContainsFunc(g.Recorded, func(r Recorded) bool { return r.State == ReplicaMember })
}

// fallsOnJoining reports whether the commit of s may promote a joining replica.
func fallsOnJoining(g *HostGroup, s *Switch) bool {
	return s.Kind == KindFailover && g.TakesJoining(s.ByOperator, s.Policy) && allPrepared(g, s)
}

// allPrepared reports whether no recorded replica makes promises to the old primary any more (R13).
func allPrepared(g *HostGroup, s *Switch) bool {
	return !slices.ContainsFunc(g.Recorded, func(r Recorded) bool { return r.Address != s.FromAddress && !s.prepared(r.Address) })
}

func (s *Switch) prepared(address string) bool {
	return slices.ContainsFunc(s.Prepared, func(p Prepared) bool { return p.Address == address })
}

// recordCommit updates the record for the new primary, which must be a member (R17), a permitted
// joining replica or observer, or a neighbour.
//
// The other replicas keep their states, so that they can acknowledge without a gap. The new
// primary's agent gets this set, or a later one, with its promotion (PromoteDatasource and grants).
//
// The old primary becomes a member if it was fenced alive and the new primary has all its writes.
// Otherwise the old primary is recorded once it replicates.
//
// Under the zone rule the new primary's neighbours start leaving, and the enlisted replicas join. No grant
// or order that names the new primary thus lets a server in its zone acknowledge.
func (t *txn) recordCommit(g *HostGroup, s *Switch, joining bool, enlist []string) *Refusal {
	state := g.Replica(s.ToAddress)
	takenJoining := joining && state == ReplicaJoining && fallsOnJoining(g, s)
	if state != ReplicaMember && !takenJoining && !t.fallsOnNeighbour(g, s) && !fallsOnObserver(g, s) {
		return refuse(CodeNotRecorded, "switch %s: %s is %q in the record of host group %s, want %q", s.ID, s.ToAddress, state, g.Name, ReplicaMember)
	}
	if r := g.checkCaughtUp(s); r != nil {
		return r
	}
	t.recordStandIns(g, s)
	rows := slices.DeleteFunc(slices.Clone(g.Recorded), func(r Recorded) bool { return r.Address == s.ToAddress })
	if s.Position.GTIDPos != "" && g.replica(s.FromAddress) < 0 && g.apart(s.ToAddress, s.FromAddress, t.zone) == "" {
		rows = append(rows, Recorded{Address: s.FromAddress, State: ReplicaMember, Index: t.index, Since: t.header.Time, Why: s.ID})
	}
	for _, address := range g.Datasources {
		changesRole := address == s.ToAddress || address == s.FromAddress
		if changesRole || !slices.Contains(enlist, address) {
			continue
		}
		unrecorded := g.replica(address) < 0 && t.recordedElsewhere(g.Name, address) == nil
		if unrecorded && g.apart(s.ToAddress, address, t.zone) == "" {
			rows = append(rows, Recorded{Address: address, State: ReplicaJoining, Index: t.index, Since: t.header.Time, Why: s.ID})
		}
	}
	g.Recorded, g.RecordVersion = rows, t.index
	t.relieveStandIns(g, s.ToAddress)
	t.recordApart(g, s.ToAddress)
	g.Stranger, g.Shortfall, g.Shutdown = Stranger{}, Shortfall{}, Shutdown{} // all describe the old primary
	// The new primary is promoted with semi-sync on.
	g.Degraded = Degraded{}
	t.standInAlone(g, s)
	available := cmp.Or(s.Policy, g.Settings.Policy) == PolicyAvailable && g.Settings.Policy == PolicyAvailable
	if len(rows) == 0 && (available || g.MayWriteAlone()) {
		t.degrade(g, "no other replica is recorded", s.ID)
	}
	return nil
}

// recordThaw records every datasource except the primary as joining. The restored record may lack a
// replica that has acknowledged since, so every datasource counts (R19). None is promotable until
// the primary's agent has stored the new set (R17).
func (t *txn) recordThaw(g *HostGroup) {
	rows := slices.DeleteFunc(slices.Clone(g.Recorded), func(r Recorded) bool { return slices.Contains(g.Datasources, r.Address) })
	for i, address := range g.Datasources {
		if i != g.Writable && !g.History.Abandons(address) { // R31
			rows = append(rows, Recorded{Address: address, State: ReplicaJoining, Index: t.index, Since: t.header.Time, Why: "the keepers were restored: it may have joined since"})
		}
	}
	g.Recorded, g.RecordVersion = rows, t.index
	primary := g.Primary()
	g.giveBack(func(address string) bool { return address == primary })
	t.recordApart(g, primary)
	if g.MayWriteAlone() { // R44
		t.degrade(g, "the keepers were restored: the primary may have written alone since", "thaw")
		g.Degraded.Restoring = true
	}
}

// recordDatasources marks replicas that left the configuration as leaving. They count until they
// confirm that they stopped acknowledging.
func (t *txn) recordDatasources(g *HostGroup) {
	rows := slices.Clone(g.Recorded)
	for i, r := range rows {
		if r.State != ReplicaLeaving && !slices.Contains(g.Datasources, r.Address) {
			rows[i] = Recorded{Address: r.Address, State: ReplicaLeaving, Index: t.index, Since: t.header.Time, Why: "the configuration does not name it any more"}
		}
	}
	g.Recorded, g.RecordVersion = rows, t.index
}
