package fsm

// Loss records that a primary takes writes although it lacks commits that clients saw confirmed, or may lack some. It is
// only for operators, and outlasts switches. The zero value means none.
type Loss struct {
	What string
	// Breach means that the commits are certainly missing, and that the group's policy should have kept them.
	Breach bool
	Since  int64
}

// SetLoss sets a group's Loss, or clears it with an empty What.
type SetLoss struct {
	Group  string
	What   string
	Breach bool
}

func (*SetLoss) commandType() Type { return typeSetLoss }

func (c *SetLoss) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	if old == nil || old.Removed {
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	}
	g := *old
	g.Loss = (Loss{})
	if c.What != "" {
		g.Loss = Loss{What: clip(c.What), Breach: c.Breach, Since: t.header.Time}
		t.noteGap(&g)
	}
	t.put(tableGroups, &g)
	return nil, nil
}
