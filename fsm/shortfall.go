package fsm

// Shortfall records that a restarted primary lacks what its replicas have received (R29). The zero value means none.
type Shortfall struct {
	Position string // what the primary must have when it starts
	// Waived is the start time, in unix seconds, of the server process that an operator allowed to open without Position.
	Waived int64
}

// Holds reports whether the primary must stay read-only.
func (s Shortfall) Holds() bool { return s.Position != "" && s.Waived == 0 }

// SetShortfall sets or clears a group's Shortfall. The command is compare-and-set on the primary and its reign.
// A waiver begins a new reign at Received, so the replicas' positions stop counting.
type SetShortfall struct {
	Group     string
	Committed uint64
	Reign     uint64
	Shortfall Shortfall
	Received  []Received
	Why       string // an operator's reason for a waiver
}

func (*SetShortfall) commandType() Type { return typeSetShortfall }

func (c *SetShortfall) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	waives := c.Shortfall.Waived != 0
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case old.Committed != c.Committed || old.Reign != c.Reign:
		return nil, refuse(CodeStaleGeneration, "the primary of host group %s or its reign has changed", c.Group)
	case waives && old.OpenSwitch != "":
		return nil, refuse(CodeSwitchInProgress, "switch %s of host group %s is open: wait for it, or abort it", old.OpenSwitch, c.Group)
	}
	g := *old
	if waives {
		g.begin(t.index, c.Received)
		t.noteGap(&g)
		if t.meta().Feature >= ChecksLevel {
			g.Reopened = t.header.Time
		}
	}
	g.Shortfall = c.Shortfall
	t.put(tableGroups, &g)
	return nil, nil
}
