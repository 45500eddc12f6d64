package fsm

// Stranger records that a server outside the record has acknowledged a primary's writes (R28). The zero value means none.
type Stranger struct {
	Hosts string // the sessions that may have acknowledged
	Since int64
	// Until is the primary's position when the stranger had stopped acknowledging. Empty means that it has not stopped.
	Until string
	Index uint64 // of the entry that last changed the mark
}

// Marked reports whether a stranger may have the only copy of an acknowledged write.
func (s Stranger) Marked() bool { return s.Since != 0 }

// MarkStranger sets, updates or clears a group's Stranger. Empty Hosts clear the mark. The command is compare-and-set on
// the primary and on the mark. An open switch does not refuse it, because a failover must know the stranger.
type MarkStranger struct {
	Group     string
	Committed uint64 // generation of the commit that chose the reporting primary
	Index     uint64 // of the mark that the leader saw
	Hosts     string
	Until     string
}

func (*MarkStranger) commandType() Type { return typeMarkStranger }

func (c *MarkStranger) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case old.Committed != c.Committed || old.Stranger.Index != c.Index:
		return nil, refuse(CodeStaleGeneration, "the primary or the stranger of host group %s has changed", c.Group)
	}
	g := *old
	g.Stranger = Stranger{}
	if c.Hosts != "" {
		g.Stranger = Stranger{Hosts: clip(c.Hosts), Since: old.Stranger.Since, Until: c.Until, Index: t.index}
		if !old.Stranger.Marked() {
			g.Stranger.Since = max(t.header.Time, 1)
		}
	}
	t.put(tableGroups, &g)
	return nil, nil
}
