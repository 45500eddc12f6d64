package fsm

// Flavours in a GroupSpec. A HostGroup stores MariaDB as "", as releases without flavours did.
const (
	FlavorMariaDB = "mariadb"
	FlavorMySQL   = "mysql"
)

// IsMySQL reports whether the group's servers are MySQL.
func (g *HostGroup) IsMySQL() bool { return g.Flavor == FlavorMySQL }

// storedFlavor returns the flavour as a HostGroup stores it.
func (spec GroupSpec) storedFlavor() string {
	if spec.Flavor == FlavorMariaDB {
		return ""
	}
	return spec.Flavor
}

// changeFlavor gives a live group its configured flavour. The positions of one flavour mean nothing in the other, so the
// group must be unused.
func (t *txn) changeFlavor(g *HostGroup, spec GroupSpec) *Refusal {
	switch {
	case g.Flavor == spec.storedFlavor():
		return nil
	case len(g.Recorded) > 0 || g.OpenSwitch != "" || g.Rewind.IsOpen() || g.IsFrozen():
		return refuse(CodeConfigCheck, "host group %s is in use, so its flavor cannot change: put the key flavor back as it was, or give the new servers a new host group",
			g.Name)
	}
	g.Flavor, g.Received, g.Stranger = spec.storedFlavor(), nil, Stranger{}
	g.restart(t.index)
	t.noteGap(g)
	return nil
}
