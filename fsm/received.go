package fsm

import "slices"

// Received is a server's known position in the current reign (R27). A lossless failover needs a
// candidate that covers every such position.
type Received struct {
	Address  string
	Position string // MariaDB's last transaction of each domain, or MySQL's set
}

// BeginReign resets the received positions without a switch. The running primary has deleted its
// history (RESET MASTER, a deleted domain), so no server can supply the earlier positions. The
// command is compare-and-set on Reign.
type BeginReign struct {
	Group    string
	Reign    uint64
	Received []Received
	Why      string
}

func (*BeginReign) commandType() Type { return typeBeginReign }

func (c *BeginReign) apply(t *txn) ([]byte, *Refusal) {
	old := first[HostGroup](t.Txn, tableGroups, key(c.Group))
	switch {
	case old == nil || old.Removed:
		return nil, refuse(CodeKeyMissing, "no host group %q", c.Group)
	case t.header.Term == 0:
		return nil, refuse(CodeBadRequest, "host group %s: a reign names the term of the leader that saw it begin", c.Group)
	case old.OpenSwitch != "":
		return nil, refuse(CodeSwitchInProgress, "switch %s of host group %s is open: what was received counts for it", old.OpenSwitch, c.Group)
	case old.Reign != c.Reign:
		return nil, refuse(CodeStaleGeneration, "host group %s is in the reign of entry %d, not of %d", c.Group, old.Reign, c.Reign)
	}
	g := *old
	g.begin(t.index, c.Received)
	t.noteGap(&g)
	t.put(tableGroups, &g)
	return nil, nil
}

// begin starts a reign. Agents learn its number and forget their earlier positions.
func (g *HostGroup) begin(index uint64, received []Received) {
	g.Reign, g.Received = index, received
	g.Stranger.Until, g.Shutdown = "", Shutdown{} // positions of the earlier history
}

// restart begins a reign without known positions. A group without a reign gets none, so that older
// keepers reach the same state.
func (g *HostGroup) restart(index uint64) {
	g.Shortfall, g.Shutdown = Shortfall{}, Shutdown{}
	if g.Reign != 0 {
		g.begin(index, nil)
	}
}

// knows reports whether a position is recorded for the server.
func (g *HostGroup) knows(address string) bool {
	return slices.ContainsFunc(g.Received, func(r Received) bool { return r.Address == address })
}
