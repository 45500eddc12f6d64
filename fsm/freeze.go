package fsm

import (
	"fmt"
	"slices"
	"strings"
)

// maxLead bounds how far a reported stamp may be ahead of the record. No backup is that old, so a
// larger lead is rejected.
const maxLead = 1 << 20

// IsFrozen reports whether the group's primary is unknown. A frozen group allows neither writes nor
// switches (R25).
func (g *HostGroup) IsFrozen() bool { return g.Frozen != "" }

// Ahead reports whether a proxy or an agent has seen a stamp that these keepers never issued. Then
// the keepers were restored from an older state, or the stamp belongs to another cluster. epoch is
// the cluster's epoch. sensible is false for a stamp that no restore can explain.
//
// A stamp of a lower epoch also counts, unless the group was thawed in a later epoch. A group that
// is created again after a restore starts at generation 0.
func (g *HostGroup) Ahead(epoch, seenEpoch, generation uint64, step uint8) (ahead, sensible bool) {
	switch {
	case seenEpoch > epoch:
		ahead = true
	case seenEpoch == epoch:
		ahead = generation > g.Generation || generation == g.Generation && step > g.Step
	default:
		ahead = seenEpoch >= g.Decided && generation > g.Generation
	}
	if !ahead {
		return false, true
	}
	return true, step <= StepIdle && (seenEpoch <= epoch || seenEpoch-epoch <= maxLead) && (generation <= g.Generation || generation-g.Generation <= maxLead)
}

// FreezeGroup freezes a host group after a report of a stamp above the record (R25). It raises the
// cluster epoch to at least the stamp's. It does nothing if the record has caught up.
type FreezeGroup struct {
	Group      string
	Epoch      uint64 // the reported stamp
	Generation uint64
	Step       uint8
	By         string // the reporter
}

func (*FreezeGroup) commandType() Type { return typeFreezeGroup }

func (c *FreezeGroup) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	m := t.meta()
	ahead, sensible := old.Ahead(m.Epoch, c.Epoch, c.Generation, c.Step)
	switch {
	case !ahead:
		return nil, nil
	case !sensible:
		return nil, refuse(CodeBadRequest, "host group %s: %s reports the stamp %d.%d.%d, the record has %d.%d.%d: no restore explains that", c.Group, clip(c.By), c.Epoch, c.Generation, c.Step, m.Epoch, old.Generation, old.Step)
	}
	g := *old
	g.Heard = max(g.Heard, c.Generation)
	if !g.IsFrozen() {
		t.freeze(&g, fmt.Sprintf("%s has seen the stamp %d.%d.%d, the keepers only gave %d.%d.%d: they were restored from an older state", clip(c.By), c.Epoch, c.Generation, c.Step, m.Epoch, old.Generation, old.Step))
		m.Epoch++ // absent proxies and agents return with a lower epoch
	}
	m.Epoch = max(m.Epoch, c.Epoch)
	t.put(tableGroups, &g)
	t.put(tableMeta, &m)
	return nil, nil
}

// freezeAll freezes every host group after a restore or a recovery. Removed groups are included, in
// case a configuration adds them again.
func (t *txn) freezeAll(why string) {
	for _, old := range all[HostGroup](t.Txn, tableGroups, nil) {
		if old.IsFrozen() {
			continue
		}
		g := *old
		t.freeze(&g, why)
		t.put(tableGroups, &g)
	}
}

func (t *txn) freeze(g *HostGroup, why string) {
	t.interrupt(g, why)
	g.Frozen, g.FrozenAt, g.Heard = clip(why), t.index, 0
}

// interrupt ends the open switch and rewind of a group that is being frozen. Only the agents know how far those got.
func (t *txn) interrupt(g *HostGroup, why string) {
	if open := first[Switch](t.Txn, tableSwitches, key(g.OpenSwitch)); open != nil {
		s := *open
		s.State = StateRolledBack
		if open.Committed() {
			s.State = StateSuperseded
		}
		s.Steps = append(slices.Clone(open.Steps), Step{State: s.State, Time: t.header.Time, Term: t.term})
		s.Code, s.Error = CodeGroupFrozen, clip("the host group was frozen: "+why)
		t.put(tableSwitches, &s)
		g.OpenSwitch, g.LastSwitch = "", s.ID
	}
	t.endRewind(g, "the host group was frozen: "+why)
	g.Rewind.Closed = false
}

// ThawGroup reopens a frozen host group with the primary that its agents agree on, or that an
// operator names. The new stamp exceeds every stamp seen. The leader has waited for all leases from
// before the freeze to expire (R2).
type ThawGroup struct {
	Group      string
	FrozenAt   uint64 // identifies the freeze
	Primary    string
	Committed  uint64 // generation of the commit that made it the primary
	Generation uint64 // the highest generation reported
	By         string
	ByOperator bool // an operator's choice counts as a new commit
	Reason     string
	// The History that the agents remember. The addresses are joined by commas, so that the command is comparable.
	Rewound   uint64 `level:"10"`
	Abandoned string `level:"10"`
	// The newest role among sites that the agents remember.
	SiteRole  string `level:"22"`
	SiteEpoch uint64 `level:"22"`
}

func (*ThawGroup) commandType() Type { return typeThawGroup }

func (c *ThawGroup) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case t.header.Term == 0:
		return nil, refuse(CodeBadRequest, "host group %s: a thaw names the term of the leader that let the leases run out", c.Group)
	case !old.IsFrozen():
		return nil, refuse(CodeNotFrozen, "host group %s is not frozen", c.Group)
	case old.FrozenAt != c.FrozenAt:
		return nil, refuse(CodeStaleGeneration, "host group %s was frozen again since", c.Group)
	}
	writable := slices.Index(old.Datasources, c.Primary)
	if writable < 0 {
		return nil, refuse(CodeBadRequest, "host group %s has no datasource %s", c.Group, c.Primary)
	}
	g := *old
	remembered := History{Rewound: c.Rewound}
	if c.Abandoned != "" {
		remembered.Abandoned = strings.Split(c.Abandoned, ",")
	}
	if g.History = old.History.Newest(remembered); g.History.Abandons(c.Primary) { // R31
		return nil, refuse(CodeInvalidSwitch, "%s cannot be the primary of host group %s: %s", c.Primary, c.Group, WhyApart(ApartAbandoned))
	}
	g.Generation = max(g.Generation, g.Heard, c.Generation, g.History.Rewound) + 1
	g.Step, g.Writable, g.Committed = StepIdle, writable, c.Committed
	if c.ByOperator {
		g.Committed = g.Generation
	}
	g.Frozen, g.FrozenAt, g.Heard, g.Decided = "", 0, 0, t.meta().Epoch
	t.recallRole(&g, c.SiteRole, c.SiteEpoch)
	t.recordThaw(&g)
	g.restart(t.index)
	t.noteGap(&g)
	g.Thawed = c.describe(g.Generation)
	t.put(tableGroups, &g)
	if c.ByOperator {
		t.decideRebuilt()
	}
	return nil, nil
}
