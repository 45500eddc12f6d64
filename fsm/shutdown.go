package fsm

// Shutdown records that a MySQL primary was shut down. A shutdown confirms commits that no replica has, so a lossless
// failover needs all of the closed binary log (R32). The zero value means none.
type Shutdown struct {
	Position string // the set at the log's end; an unreadable text means that the agent could not read the log
	Since    int64
}

// SetShutdown sets a group's Shutdown, or clears it with an empty Position. The command is compare-and-set on the primary
// and on the position. An open switch does not refuse it, because a failover must know the shutdown.
type SetShutdown struct {
	Group     string
	Committed uint64 // generation of the commit that chose the primary
	Previous  string // the position that the leader saw
	Position  string
}

func (*SetShutdown) commandType() Type { return typeSetShutdown }

func (c *SetShutdown) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case old.Committed != c.Committed || old.Shutdown.Position != c.Previous:
		return nil, refuse(CodeStaleGeneration, "the primary of host group %s or its last shutdown has changed", c.Group)
	}
	g := *old
	g.Shutdown = Shutdown{}
	if c.Position != "" {
		g.Shutdown = Shutdown{Position: c.Position, Since: t.header.Time}
	}
	t.put(tableGroups, &g)
	return nil, nil
}
