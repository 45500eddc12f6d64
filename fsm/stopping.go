package fsm

// SetStopping records that a group's primary has announced a clean stop, or ends that with an empty Address. A reboot can take
// the leader along with the agent, and the next leader would otherwise count the stop as a crash.
type SetStopping struct {
	Group   string
	Address string
}

func (*SetStopping) commandType() Type { return typeSetStopping }

func (c *SetStopping) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case c.Address != "" && c.Address != old.Primary():
		return nil, refuse(CodeStaleGeneration, "%s is not the primary of host group %s", clip(c.Address), c.Group)
	}
	g := *old
	g.Stopping = c.Address
	t.put(tableGroups, &g)
	return nil, nil
}
