package fsm

// MayWriteAlone reports whether the keepers let a lossless primary go on when no replica acknowledges (R44).
func (g *HostGroup) MayWriteAlone() bool {
	allowed := g.Settings.WriteAlone || g.AloneAllowed.On || g.Degraded.By == byStandIn
	return allowed && g.Settings.Policy != PolicyAvailable && len(g.Datasources) > 1
}

// MayDegrade reports whether commits go on without a replica, by the policy or by write_alone.
func (g *HostGroup) MayDegrade() bool {
	return g.Settings.Policy == PolicyAvailable || g.MayWriteAlone()
}

// KeepsWrites reports whether only an operator can give up a confirmed commit: a replica has it, or no replica is promoted.
func (g *HostGroup) KeepsWrites() bool { return g.WaitsForReplica() || g.Degraded.Alone }

// degrade records that commits wait for no replica. A group that is degraded already keeps its first cause.
func (t *txn) degrade(g *HostGroup, why, by string) {
	d := &g.Degraded
	if !d.On() {
		d.Since, d.Why, d.By = max(t.header.Time, 1), why, by
	}
	d.Restoring, d.Index, d.Alone = false, t.index, g.MayWriteAlone()
}

// configureAlone adapts Degraded.Alone to a new configuration. Turning write_alone off leaves it set, because the replicas
// still lack what was written.
func (g *HostGroup) configureAlone() {
	switch {
	case g.Degraded.Alone && len(g.Datasources) == 1:
		g.Degraded = Degraded{}
	case g.Settings.Policy == PolicyAvailable:
		g.Degraded.Alone = false
	case g.Degraded.On() && g.MayWriteAlone():
		g.Degraded.Alone = true
	}
}

// checkCaughtUp refuses to replace a primary that has written alone, unless the candidate has reached its fenced position or
// an operator accepts the loss (R44).
func (g *HostGroup) checkCaughtUp(s *Switch) *Refusal {
	if !g.Degraded.Alone || s.Position.GTIDPos != "" || s.Policy == PolicyAvailable {
		return nil
	}
	return refuse(CodeInvalidSwitch, "switch %s: %s has written alone, and %s has not caught up", s.ID, s.FromAddress, s.ToAddress)
}

// WriteAlone turns a pair's semi-sync off, and records the known positions in the same entry, because the primary's restart
// then waits for no replica (R44).
type WriteAlone struct {
	Off      SetDegraded
	Received []Received
}

func (*WriteAlone) commandType() Type { return typeWriteAlone }

func (c *WriteAlone) apply(t *txn) ([]byte, *Refusal) {
	_, refusal := c.Off.apply(t)
	if refusal != nil || len(c.Received) == 0 {
		return nil, refusal
	}
	g := *first[HostGroup](t.Txn, tableGroups, key(c.Off.Group))
	g.Received = c.Received
	t.put(tableGroups, &g)
	return nil, nil
}

// AllowAlone gives a group write_alone for a time, or takes that back. The leader proposes the end when the time is over, so
// that no rule of R44 depends on a clock.
type AllowAlone struct {
	Group  string
	For    int64 // 0 takes it back
	By     string
	Reason string
	RunOut bool // take it back only if its time is over, because an operator may just have extended it
}

func (*AllowAlone) commandType() Type { return typeAllowAlone }

func (c *AllowAlone) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	allowed, refusal := hold(c.For != 0, c.By, c.Reason, c.For, t.header.Time)
	byConfiguration := old.Settings.WriteAlone || old.Settings.Policy == PolicyAvailable || len(old.Datasources) == 1
	switch {
	case refusal != nil:
		return nil, refusal
	case c.RunOut && old.AloneAllowed.Active(t.header.Time):
		return nil, refuse(CodeStaleGeneration, "host group %s may write alone until %s", c.Group, utc(old.AloneAllowed.Until))
	case byConfiguration && !c.RunOut:
		return nil, refuse(CodeConflict, "host group %s always writes without replicas, because it has write_alone, the policy available or one server: only its configuration changes that", c.Group)
	}
	g := *old
	g.AloneAllowed = allowed
	g.configureAlone()
	t.put(tableGroups, &g)
	return nil, nil
}
